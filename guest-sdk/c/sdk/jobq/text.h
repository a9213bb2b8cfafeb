// Strings for the files of this directory.
#ifndef JOBQ_TEXT_H
#define JOBQ_TEXT_H

#include "jobq.h"

// A copy, followed by NUL.
char *text_copy(const void *bytes, size_t length);
// A JSON string, with its quotes.
char *text_quote(const char *text);
// Method and origin of a request, for messages: path and query may contain secrets.
char *text_request(const struct jobq_request *request);
// The number of headers before the entry whose name is NULL.
size_t text_count(const struct jobq_header *headers);
// Room for this many headers, and the entry that ends them.
struct jobq_header *text_headers(size_t count);

#endif
