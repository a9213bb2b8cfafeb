// Reads individual members of a JSON object. Replace it with a JSON library if your payloads aren't flat.
#ifndef JOBQ_JSON_H
#define JOBQ_JSON_H

#include <stddef.h>
#include <stdint.h>

// JSON_BAD: the member has another type or doesn't fit. JSON_INVALID: the text isn't a JSON object.
enum json_found { JSON_OK, JSON_ABSENT, JSON_BAD, JSON_INVALID };

// Reads the member `key` of the JSON object `text`. Sets *value only for JSON_OK.
enum json_found json_integer(const char *text, const char *key, int64_t *value);
enum json_found json_string(const char *text, const char *key, char *value, size_t size);

#endif
