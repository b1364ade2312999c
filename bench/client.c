/*
 * client.c: measures the time of a statement, for bench/run.
 *
 *   client CONNECTION PARAMETERS STATEMENT SETTING prepared|text
 *
 * PARAMETERS is an SQL query. Each of its rows has the parameters for one execution of STATEMENT.
 * The program prints the process id of its backend, and then runs the commands that
 * harness/worker.py describes. The VALUE of a command is assigned to SETTING; "default" resets
 * it. The first column of STATEMENT is an integer, if it has one. The statement is either
 * prepared and has binary parameters, or is sent each time, with its parameters as text.
 *
 * pgbench cannot send binary parameters, and Python takes about as long as a fast search.
 */
#include <arpa/inet.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <libpq-fe.h>

#define MAX_PARAMETERS 32

/* Returns the time of a monotonic clock, in seconds. */
static double
now(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (double) time.tv_sec + 1e-9 * (double) time.tv_nsec;
}

/* Returns `result`. If it is an error, prints it and ends the program. */
static PGresult *
checked(PGconn *conn, PGresult *result)
{
	if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK)
	{
		fprintf(stderr, "client: %s", PQerrorMessage(conn));
		exit(1);
	}
	return result;
}

/* Returns the rows of a query. Uses its own connection, so that the measured one stays new. */
static PGresult *
read_parameters(const char *connection, const char *query, bool binary)
{
	PGconn *conn = PQconnectdb(connection);
	PGresult *rows = checked(conn, PQexecParams(conn, query, 0, NULL, NULL, NULL, NULL, binary));

	PQfinish(conn);
	return rows;
}

/* Changes the setting and prepares the statement again, because its plan may depend on it. */
static void
prepare(PGconn *conn, const PGresult *parameters, const char *statement, const char *setting,
		const char *value)
{
	const char *assignment[] = {setting, value};
	Oid types[MAX_PARAMETERS];

	if (strcmp(value, "default") == 0)
		PQclear(checked(conn, PQexec(conn, "RESET ALL")));
	else
		PQclear(checked(conn, PQexecParams(conn, "SELECT set_config($1, $2, false)", 2, NULL,
										   assignment, NULL, NULL, 0)));
	for (int i = 0; i < PQnfields(parameters); i++)
		types[i] = PQftype(parameters, i);
	PQclear(checked(conn, PQexec(conn, "DEALLOCATE ALL")));
	PQclear(checked(conn, PQprepare(conn, "s", statement, PQnfields(parameters), types)));
}

/* Executes the statement with one row of parameters. Writes its time and its result to `out`. */
static void
execute(PGconn *conn, const PGresult *parameters, const char *statement, int row, FILE *out)
{
	const char *values[MAX_PARAMETERS];
	int lengths[MAX_PARAMETERS];
	int formats[MAX_PARAMETERS];
	int n = PQnfields(parameters);
	PGresult *result;
	double start;

	for (int i = 0; i < n; i++)
	{
		values[i] = PQgetisnull(parameters, row, i) ? NULL : PQgetvalue(parameters, row, i);
		lengths[i] = PQgetlength(parameters, row, i);
		formats[i] = 1;
	}
	start = now();
	if (PQbinaryTuples(parameters))
		result = checked(conn, PQexecPrepared(conn, "s", n, values, lengths, formats, 1));
	else
		result = checked(conn, PQexecParams(conn, statement, n, NULL, values, NULL, NULL, 1));
	fprintf(out, "%ld", (long) (1e9 * (now() - start)));
	for (int i = 0; i < PQntuples(result); i++)
	{
		uint32_t id;

		memcpy(&id, PQgetvalue(result, i, 0), sizeof(id));
		fprintf(out, " %u", ntohl(id));
	}
	fputc(',', out);
	PQclear(result);
}

/* Runs one command. Prints its output at the end, so that the reader sleeps until then. */
static void
run_command(PGconn *conn, const PGresult *parameters, const char *statement, long first, long count,
			double seconds)
{
	char *text;
	size_t length;
	FILE *out = open_memstream(&text, &length);
	double end = now() + seconds;

	for (long i = 0; i < count && (i == 0 || now() < end); i++)
		execute(conn, parameters, statement, (int) ((first + i) % PQntuples(parameters)), out);
	fclose(out);
	puts(text);
	fflush(stdout);
	free(text);
}

int
main(int argc, char **argv)
{
	PGconn *conn;
	PGresult *parameters;
	char value[64];
	char prepared_for[64] = "";
	long first;
	long count;
	double seconds;

	if (argc != 6)
	{
		fprintf(stderr, "usage: client CONNECTION PARAMETERS STATEMENT SETTING prepared|text\n");
		return 2;
	}
	parameters = read_parameters(argv[1], argv[2], strcmp(argv[5], "text") != 0);
	if (PQntuples(parameters) == 0 || PQnfields(parameters) > MAX_PARAMETERS)
	{
		fprintf(stderr, "client: no rows or too many columns in: %s\n", argv[2]);
		return 1;
	}
	conn = PQconnectdb(argv[1]);
	if (PQstatus(conn) != CONNECTION_OK)
		checked(conn, NULL);
	printf("%d\n", PQbackendPID(conn));
	fflush(stdout);
	while (scanf("%63s %ld %ld %lf", value, &first, &count, &seconds) == 4)
	{
		if (strcmp(value, prepared_for) != 0)
			prepare(conn, parameters, argv[3], argv[4], value);
		strcpy(prepared_for, value);
		run_command(conn, parameters, argv[3], first, count, seconds);
	}
	PQclear(parameters);
	PQfinish(conn);
	return 0;
}
