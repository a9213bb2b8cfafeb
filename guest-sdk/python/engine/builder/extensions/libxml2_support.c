/* libxml2 duplicates the descriptor of every file that it reads, which WASI can't do. This `dup` returns the same
 * descriptor, and counts its users. The linker's `--wrap=close` sends libxml2's calls of `close` here. */

#include <errno.h>

#define MAX_DESCRIPTORS 4096

/* The number of users of each descriptor besides the first. */
static int duplicates[MAX_DESCRIPTORS];

int __real_close(int descriptor);

int dup(int descriptor) {
    if (descriptor < 0 || descriptor >= MAX_DESCRIPTORS) {
        errno = EMFILE;
        return -1;
    }
    duplicates[descriptor]++;
    return descriptor;
}

int __wrap_close(int descriptor) {
    if (descriptor >= 0 && descriptor < MAX_DESCRIPTORS && duplicates[descriptor] > 0) {
        duplicates[descriptor]--;
        return 0;
    }
    return __real_close(descriptor);
}
