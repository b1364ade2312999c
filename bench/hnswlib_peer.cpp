/*
 * hnswlib_peer.cpp: builds and searches an index of hnswlib, for bench/run.
 *
 *   hnswlib_peer ROWS QUERIES DIMENSIONS l2|ip K THREADS M EF_CONSTRUCTION
 *
 * ROWS and QUERIES are files of float32 values. The program builds the index with THREADS threads,
 * and prints the seconds, the CPU seconds and the bytes that this took. Then it runs the commands
 * that harness/worker.py describes, on one thread. The VALUE of a command is ef.
 */
#include <atomic>
#include <chrono>
#include <ctime>
#include <fstream>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <hnswlib/hnswlib.h>

using Index = hnswlib::HierarchicalNSW<float>;

struct Vectors
{
	size_t dimensions;
	size_t count;
	std::vector<float> values;

	Vectors(const char *path, size_t dimensions) : dimensions(dimensions)
	{
		std::ifstream in(path, std::ios::binary | std::ios::ate);

		values.resize(in.tellg() / sizeof(float));
		count = values.size() / dimensions;
		in.seekg(0).read(reinterpret_cast<char *>(values.data()), values.size() * sizeof(float));
	}

	const float *row(size_t i) const
	{
		return values.data() + i * dimensions;
	}
};

/* Returns the time of a monotonic clock, in seconds. */
static double
now()
{
	using namespace std::chrono;

	return duration<double>(steady_clock::now().time_since_epoch()).count();
}

/* Returns the size of layer 0 with the vectors, and of the links of the upper layers, in bytes. */
static size_t
size_of(const Index &index, size_t count)
{
	size_t bytes = count * index.size_data_per_element_;

	for (size_t i = 0; i < count; i++)
		bytes += index.element_levels_[i] * index.size_links_per_element_;
	return bytes;
}

/* Adds the first row alone and the others in parallel. Prints the time and the size. */
static void
build(Index &index, const Vectors &rows, int threads)
{
	double start = now();
	std::clock_t cpu_start = std::clock();
	std::atomic<size_t> next(1);
	std::vector<std::thread> workers;

	index.addPoint(rows.row(0), 0);
	for (int t = 0; t < threads; t++)
		workers.emplace_back(
			[&]
			{
				for (size_t i = next++; i < rows.count; i = next++)
					index.addPoint(rows.row(i), i);
			});
	for (auto &worker : workers)
		worker.join();
	std::cout << now() - start << ' ' << double(std::clock() - cpu_start) / CLOCKS_PER_SEC << ' '
			  << size_of(index, rows.count) << std::endl;
}

/* Runs one search. Returns its time and its result as text. */
static std::string
search(const Index &index, const float *query, size_t k)
{
	double start = now();
	auto found = index.searchKnn(query, k);
	std::string text = std::to_string(long(1e9 * (now() - start)));

	for (; !found.empty(); found.pop())
		text += ' ' + std::to_string(found.top().second);
	return text + ',';
}

int
main(int argc, char **argv)
{
	if (argc != 9)
	{
		std::cerr << "usage: hnswlib_peer ROWS QUERIES DIMENSIONS l2|ip K THREADS M "
					 "EF_CONSTRUCTION\n";
		return 2;
	}
	size_t dimensions = std::stoul(argv[3]);
	size_t k = std::stoul(argv[5]);
	Vectors rows(argv[1], dimensions);
	Vectors queries(argv[2], dimensions);
	std::unique_ptr<hnswlib::SpaceInterface<float>> space;

	if (std::string(argv[4]) == "ip")
		space.reset(new hnswlib::InnerProductSpace(dimensions));
	else
		space.reset(new hnswlib::L2Space(dimensions));

	Index index(space.get(), rows.count, std::stoul(argv[7]), std::stoul(argv[8]));
	size_t ef, first, count;
	double seconds;

	build(index, rows, std::stoi(argv[6]));
	rows.values = std::vector<float>();
	while (std::cin >> ef >> first >> count >> seconds)
	{
		double end = now() + seconds;
		std::string text;

		index.setEf(ef);
		for (size_t i = 0; i < count && (i == 0 || now() < end); i++)
			text += search(index, queries.row((first + i) % queries.count), k);
		std::cout << text << std::endl;
	}
	return 0;
}
