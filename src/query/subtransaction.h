/*
 * subtransaction.h: runs a function in a subtransaction, to catch its errors.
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
 * Calls function(arg) in a subtransaction. Use it to parse or plan a part of a statement ahead of
 * PostgreSQL, which might discard that part and never see its errors. Returns false after an error;
 * PostgreSQL raises it again if it needs the part. Also returns false in parallel mode, without
 * calling the function. Cancellation, timeouts and deadlocks are still raised.
 */
extern bool subtransaction_try(void (*function)(void *arg), void *arg);

#endif /* HNSWC_SUBTRANSACTION_H */
