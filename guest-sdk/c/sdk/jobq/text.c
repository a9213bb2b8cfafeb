#include "text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

char *text_copy(const void *bytes, size_t length) {
    char *text = malloc(length + 1);
    if (!text)
        abort();
    if (length > 0)
        memcpy(text, bytes, length);
    text[length] = '\0';
    return text;
}

char *text_quote(const char *text) {
    char *quoted = malloc(strlen(text) * strlen("\\u0000") + sizeof "\"\"");
    if (!quoted)
        abort();
    char *end = quoted;
    *end++ = '"';
    for (; *text; text++) {
        if ((unsigned char)*text < 0x20 || *text == '"' || *text == '\\')
            end += sprintf(end, "\\u%04x", *text);
        else
            *end++ = *text;
    }
    strcpy(end, "\"");
    return quoted;
}

char *text_request(const struct jobq_request *request) {
    const char *host = strstr(request->url, "://");
    if (!host)
        return jobq_print("%s an invalid URL", request->method);
    host += 3;
    size_t length = strcspn(host, "/?#");
    const char *user = memchr(host, '@', length);
    const char *start = user ? user + 1 : host;
    return jobq_print("%s %.*s%.*s", request->method, (int)(host - request->url), request->url,
                      (int)(host + length - start), start);
}

size_t text_count(const struct jobq_header *headers) {
    size_t count = 0;
    while (headers && headers[count].name)
        count++;
    return count;
}

struct jobq_header *text_headers(size_t count) {
    struct jobq_header *headers = calloc(count + 1, sizeof *headers);
    if (!headers)
        abort();
    return headers;
}
