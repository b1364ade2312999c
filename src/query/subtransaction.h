/*
 * subtransaction.h: runs a function whose errors the caller wants to survive.
 */
#ifndef HNSWC_SUBTRANSACTION_H
#define HNSWC_SUBTRANSACTION_H

#include "postgres.h"

/*
 * Calls function(arg) in a subtransaction, in the current memory context. Returns NULL if it
 * succeeds. Otherwise rolls the subtransaction back and returns the error. Not allowed in parallel
 * mode.
 */
extern ErrorData *subtransaction_run(void (*function)(void *arg), void *arg);

/*
 * Runs a function that parses or plans a part of a statement ahead of PostgreSQL, which may discard
 * that part. Returns false after an error; PostgreSQL raises it again if it needs the part. Also
 * returns false in parallel mode. Cancellation, timeouts and deadlocks are still raised.
 */
extern bool subtransaction_try(void (*function)(void *arg), void *arg);

#endif /* HNSWC_SUBTRANSACTION_H */
