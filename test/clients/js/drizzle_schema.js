// The schema that drizzle.js pushes with drizzle-kit.
import { index, pgTable, serial, vector } from 'drizzle-orm/pg-core';

export const pushed = pgTable('drizzle_pushed', { id: serial('id').primaryKey(), v: vector('v', { dimensions: 3 }) },
	(table) => [index('drizzle_pushed_idx').using('hnsw', table.v.op('vector_cosine_ops'))]);
