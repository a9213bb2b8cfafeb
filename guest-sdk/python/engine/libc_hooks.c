/* The module `_libc_hooks`, which replaces functions of WASI's C library for all code in the engine, not only Python.
 *
 * The builder changes each function in HOOKS, so that it calls its hook while the hook's flag is set. The hooks leave
 * their decisions to Python callbacks, which the modules of `jobq_runtime` set. */

#include <Python.h>

#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* The macro would call another function for the current position, which has no hook. */
#undef lseek

/* wasi-libc exports these, but has no header for them. */
int __wasilibc_nocwd_fstatat(int directory, const char *path, struct stat *status, int flags);
int __wasilibc_nocwd_openat_nomode(int directory, const char *path, int flags);
int __wasilibc_open_nomode(const char *path, int flags);

/* Evaluates `call` with `flag` cleared, so that it reaches the original function. */
#define UNHOOKED(flag, call) ({ flag = false; __auto_type result = call; flag = true; result; })

/* The nested calls that a callback may make beyond Python's recursion limit, which its caller may have reached. */
#define CALLBACK_DEPTH 50

/* A dict of the callbacks by name. */
static PyObject *callbacks;

/* Calls the callback `name`, if it is set. `format` describes the arguments as a tuple, as for Py_BuildValue. Returns
 * the callback's integer, or `fallback` if there is none. */
static long long call(const char *name, long long fallback, const char *format, ...) {
    int saved_errno = errno;
    /* Python releases the GIL around most calls of the C library. */
    PyGILState_STATE gil = PyGILState_Ensure();
    PyObject *callback = PyDict_GetItemString(callbacks, name);
    long long number = fallback;
    if (callback != NULL) {
        PyObject *pending = PyErr_GetRaisedException();
        va_list values;
        va_start(values, format);
        PyObject *arguments = Py_VaBuildValue(format, values);
        va_end(values);
        int recursion_limit = Py_GetRecursionLimit();
        Py_SetRecursionLimit(Py_MIN(recursion_limit, INT_MAX - CALLBACK_DEPTH) + CALLBACK_DEPTH);
        PyObject *result = arguments ? PyObject_CallObject(callback, arguments) : NULL;
        Py_SetRecursionLimit(recursion_limit);
        if (result != NULL && result != Py_None) number = PyLong_AsLongLong(result);
        /* The C function has no way to pass an exception on, and its result would be wrong. */
        if (PyErr_Occurred()) Py_FatalError("a callback of the C library has failed");
        Py_DECREF(arguments);
        Py_DECREF(result);
        PyErr_SetRaisedException(pending);
    }
    PyGILState_Release(gil);
    errno = saved_errno;
    return number;
}

static int fail_with(int error) {
    errno = error;
    return -1;
}

/* Sealed instances, in which any call of the host would trap. */

static bool is_sealed;

struct datetime {
    uint64_t seconds;
    uint32_t nanoseconds;
};

static void sealed_wall_clock(struct datetime *now) {
    long long nanoseconds = call("read_wall_clock", 0, "()");
    *now = (struct datetime){nanoseconds / 1000000000, nanoseconds % 1000000000};
}

static uint64_t sealed_monotonic_clock(void) {
    return call("read_monotonic_clock", 0, "()");
}

/* asyncio asks for this when it creates a loop, and the host's answer is always a nanosecond. */
static uint64_t sealed_monotonic_resolution(void) {
    return 1;
}

static void sealed_wall_resolution(struct datetime *resolution) {
    *resolution = (struct datetime){0, 1};
}

static int sealed_random(unsigned char *buffer, size_t length) {
    /* The linear congruential generator of Knuth's MMIX. These bytes only need to differ from each other. */
    static uint64_t state;
    call("draw_random", 0, "()");
    for (size_t index = 0; index < length; index++) {
        state = state * 6364136223846793005 + 1442695040888963407;
        buffer[index] = state >> 56;
    }
    return 0;
}

static int sealed_sleep(clockid_t clock, int flags, const struct timespec *duration, struct timespec *remaining) {
    call("sleep", 0, "()");
    return ENOTSUP;
}

static int sealed_find_path(const char *path, const char **directory, const char **relative_path) {
    call("use_files", 0, "()");
    return fail_with(ENOENT);
}

static void *sealed_find_descriptor(int descriptor) {
    call("use_files", 0, "()");
    errno = EBADF;
    return NULL;
}

static int sealed_isatty(int descriptor) {
    errno = ENOTTY;
    return 0;
}

static ssize_t sealed_write(int descriptor, const char *data, size_t length) {
    if (descriptor != STDOUT_FILENO && descriptor != STDERR_FILENO) return fail_with(EBADF);
    call("write_output", 0, "(iy#)", descriptor, data, (Py_ssize_t)length);
    return length;
}

/* Sleeps, which may be where an attempt runs out of time. */

static bool hooks_sleep;

static int sleep_with_sample(clockid_t clock, int flags, const struct timespec *duration, struct timespec *remaining) {
    call("begin_wait", 0, "()");
    int error = UNHOOKED(hooks_sleep, clock_nanosleep(clock, flags, duration, remaining));
    call("end_wait", 0, "()");
    return error;
}

/* Files. */

static bool hooks_files;

/* WASI has no permissions, so the original functions report none. */
static int add_permissions(int result, struct stat *status) {
    if (result != 0) return result;
    mode_t usual = 0644;
    if (S_ISDIR(status->st_mode)) usual = 0755;
    if (S_ISLNK(status->st_mode)) usual = 0777;
    if (S_ISCHR(status->st_mode)) usual = 0666;
    status->st_mode |= call("permissions_of", usual, "(K)", (unsigned long long)status->st_ino);
    return result;
}

static int fstat_with_permissions(int descriptor, struct stat *status) {
    return add_permissions(UNHOOKED(hooks_files, fstat(descriptor, status)), status);
}

static int fstatat_with_permissions(int directory, const char *path, struct stat *status, int flags) {
    return add_permissions(UNHOOKED(hooks_files, __wasilibc_nocwd_fstatat(directory, path, status, flags)), status);
}

static int open_embedded_or_host_file(const char *path, int flags) {
    const long long NOT_EMBEDDED = LLONG_MIN;
    long long descriptor = UNHOOKED(hooks_files, call("open_embedded", NOT_EMBEDDED, "(yi)", path, flags));
    if (descriptor == NOT_EMBEDDED) return UNHOOKED(hooks_files, __wasilibc_open_nomode(path, flags));
    return descriptor < 0 ? fail_with(-descriptor) : descriptor;
}

/* WASI ignores the mode. */
static int open_with_mode(const char *path, int flags, void *mode) {
    return open_embedded_or_host_file(path, flags);
}

static int mkdir_unless_refused(const char *path, mode_t mode) {
    int error = call("check_mkdir", 0, "(y)", path);
    return error != 0 ? fail_with(error) : UNHOOKED(hooks_files, mkdir(path, mode));
}

/* Reads and writes, which wasi-libc gets wrong for WASI 0.2 in several ways. No upstream report is known. */

static bool hooks_transfers;

/* It stops after 64 KiB. POSIX allows that, but Linux never does it for a file, and code relies on that. */
#define TRANSFER_ALL(length, transfer_rest)                                      \
    ({                                                                           \
        size_t done = 0;                                                         \
        ssize_t count;                                                           \
        do {                                                                     \
            count = UNHOOKED(hooks_transfers, transfer_rest);                    \
            if (count > 0) done += count;                                        \
        } while (count > 0 && done < length);                                    \
        count < 0 && done == 0 ? -1 : (ssize_t)done;                             \
    })

static ssize_t pread_all(int descriptor, char *buffer, size_t length, off_t offset) {
    return TRANSFER_ALL(length, pread(descriptor, buffer + done, length - done, offset + done));
}

static ssize_t pwrite_all(int descriptor, const char *data, size_t length, off_t offset) {
    return TRANSFER_ALL(length, pwrite(descriptor, data + done, length - done, offset + done));
}

/* It reads through a stream that it keeps. That stream doesn't see what the file gains after its end was reached, and
 * doesn't move when the same descriptor is written to. */
static ssize_t read_at_position(int descriptor, void *buffer, size_t length) {
    off_t position = lseek(descriptor, 0, SEEK_CUR);
    if (position < 0) return UNHOOKED(hooks_transfers, read(descriptor, buffer, length));
    ssize_t count = pread(descriptor, buffer, length, position);
    if (count > 0) lseek(descriptor, position + count, SEEK_SET);
    return count;
}

/* In append mode, it takes the current position to be the end of the file, even after a seek. These are the positions
 * of the descriptors that both append and read. There are more descriptors only if `max_handles` is raised. */
static struct {
    bool is_tracked;
    off_t position;
} files[4096];

static bool is_tracked(int descriptor) {
    return descriptor >= 0 && descriptor < Py_ARRAY_LENGTH(files) && files[descriptor].is_tracked;
}

static int open_and_track(int directory, const char *path, int flags) {
    int descriptor = UNHOOKED(hooks_transfers, __wasilibc_nocwd_openat_nomode(directory, path, flags));
    if (descriptor < 0) return descriptor;
    bool appends_and_reads = (flags & O_APPEND) && (flags & O_RDONLY);
    if (descriptor < Py_ARRAY_LENGTH(files)) {
        files[descriptor].is_tracked = appends_and_reads;
        files[descriptor].position = 0;
    } else if (appends_and_reads) {
        close(descriptor);
        return fail_with(EMFILE);
    }
    return descriptor;
}

static off_t seek_from_tracked_position(int descriptor, off_t offset, int whence) {
    if (whence == SEEK_CUR && is_tracked(descriptor)) {
        offset += files[descriptor].position;
        whence = SEEK_SET;
    }
    off_t position = UNHOOKED(hooks_transfers, lseek(descriptor, offset, whence));
    if (position >= 0 && is_tracked(descriptor)) files[descriptor].position = position;
    return position;
}

static ssize_t write_all(int descriptor, const char *data, size_t length) {
    ssize_t written = TRANSFER_ALL(length, write(descriptor, data + done, length - done));
    if (written > 0 && is_tracked(descriptor)) lseek(descriptor, 0, SEEK_END);
    return written;
}

/* Character encodings, for libxml2. musl's tables lack some characters and get others wrong, and it silently writes `*`
 * for one that it can't encode. */

static bool hooks_encodings;

static iconv_t open_converter(const char *to, const char *from) {
    long long converter = call("open_converter", -1, "(yy)", to, from);
    return (iconv_t)(intptr_t)(converter < 0 ? fail_with(EINVAL) : converter);
}

static int close_converter(iconv_t converter) {
    return call("close_converter", 0, "(k)", (uintptr_t)converter);
}

struct buffer {
    char **start;
    size_t *length;
};

static PyObject *view_of(struct buffer *buffer) {
    return PyMemoryView_FromMemory(*buffer->start, *buffer->length, PyBUF_WRITE);
}

static void advance(struct buffer buffer, size_t count) {
    *buffer.start += count;
    *buffer.length -= count;
}

static size_t convert(iconv_t converter, char **in, size_t *in_left, char **out, size_t *out_left) {
    if (in == NULL || *in == NULL) return 0;
    struct buffer input = {in, in_left};
    struct buffer output = {out, out_left};
    do {
        /* The result has the bytes read, the bytes written and the error number, in 20 bits each. */
        long long result = call("convert", 0, "(kO&O&)", (uintptr_t)converter, view_of, &input, view_of, &output);
        advance(input, result >> 40);
        advance(output, result >> 20 & 0xFFFFF);
        int error = result & 0xFFFFF;
        if (error != 0) return fail_with(error);
    } while (*in_left > 0);
    return 0;
}

/* Local time. */

static bool has_time_zone;

static struct tm *localtime_in_zone(const time_t *instant, struct tm *local) {
    /* This also keeps the sum below from overflowing. */
    if (gmtime_r(instant, local) == NULL) return NULL;
    long long offset = call("utc_offset", 0, "(L)", (long long)*instant);
    time_t shifted = *instant + offset;
    if (gmtime_r(&shifted, local) == NULL) return NULL;
    local->tm_gmtoff = offset;
    local->tm_isdst = call("is_dst", 0, "(L)", (long long)*instant);
    local->tm_zone = (const char *)(uintptr_t)call("zone_name_address", 0, "(L)", (long long)*instant);
    return local;
}

/* The heap. */

/* Allocates blocks of `size` bytes until the memory has to grow. Returns them as a linked list. */
static void **exhaust_heap(size_t size) {
    size_t pages = __builtin_wasm_memory_size(0);
    void **list = NULL;
    while (__builtin_wasm_memory_size(0) == pages) {
        void **block = malloc(size);
        *(void *volatile *)block = list;
        list = block;
    }
    return list;
}

static PyObject *fill_heap_gaps(PyObject *module, PyObject *unused) {
    const size_t SMALLEST_USEFUL_GAP = 64 << 10;
    void **reserved = exhaust_heap(SMALLEST_USEFUL_GAP);
    exhaust_heap(sizeof(void *));
    while (reserved != NULL) {
        void **next = *reserved;
        free(reserved);
        reserved = next;
    }
    Py_RETURN_NONE;
}

/* The module. */

/* The functions by their names inside wasi-libc. */
static const struct {
    const char *name;
    void *hook;
    bool *flag;
} HOOKS[] = {
    {"wall_clock_now", sealed_wall_clock, &is_sealed},
    {"monotonic_clock_now", sealed_monotonic_clock, &is_sealed},
    {"wall_clock_resolution", sealed_wall_resolution, &is_sealed},
    {"monotonic_clock_resolution", sealed_monotonic_resolution, &is_sealed},
    {"__wasilibc_random", sealed_random, &is_sealed},
    {"__wasilibc_find_abspath", sealed_find_path, &is_sealed},
    {"descriptor_table_get_ref", sealed_find_descriptor, &is_sealed},
    {"__isatty", sealed_isatty, &is_sealed},
    {"fstat", fstat_with_permissions, &hooks_files},
    {"__wasilibc_nocwd_fstatat", fstatat_with_permissions, &hooks_files},
    {"__wasilibc_open_nomode", open_embedded_or_host_file, &hooks_files},
    {"open", open_with_mode, &hooks_files},
    {"mkdir", mkdir_unless_refused, &hooks_files},
    {"pread", pread_all, &hooks_transfers},
    {"pwrite", pwrite_all, &hooks_transfers},
    {"read", read_at_position, &hooks_transfers},
    {"__wasilibc_nocwd_openat_nomode", open_and_track, &hooks_transfers},
    {"__lseek", seek_from_tracked_position, &hooks_transfers},
    {"write", write_all, &hooks_transfers},
    {"clock_nanosleep", sleep_with_sample, &hooks_sleep},
    /* A later hook of the same function comes first. */
    {"clock_nanosleep", sealed_sleep, &is_sealed},
    {"write", sealed_write, &is_sealed},
    {"iconv_open", open_converter, &hooks_encodings},
    {"iconv_close", close_converter, &hooks_encodings},
    {"iconv", convert, &hooks_encodings},
    {"__localtime_r", localtime_in_zone, &has_time_zone},
};

static PyObject *addresses(PyObject *module, PyObject *unused) {
    PyObject *list = PyList_New(Py_ARRAY_LENGTH(HOOKS));
    for (size_t index = 0; list != NULL && index < Py_ARRAY_LENGTH(HOOKS); index++) {
        uintptr_t hook = (uintptr_t)HOOKS[index].hook;
        uintptr_t flag = (uintptr_t)HOOKS[index].flag;
        PyList_SET_ITEM(list, index, Py_BuildValue("(skk)", HOOKS[index].name, hook, flag));
    }
    return list;
}

static PyObject *set_sealed(PyObject *module, PyObject *value) {
    is_sealed = value == Py_True;
    Py_RETURN_NONE;
}

static PyObject *set_time_zone(PyObject *module, PyObject *value) {
    has_time_zone = value == Py_True;
    Py_RETURN_NONE;
}

static PyMethodDef functions[] = {
    {"addresses", addresses, METH_NOARGS, "Returns the name, the hook's table index and the flag's address of each."},
    {"fill_heap_gaps", fill_heap_gaps, METH_NOARGS, "Takes the small free blocks of the heap out of use."},
    {"set_sealed", set_sealed, METH_O, "Sets whether the C library must not call the host."},
    {"set_time_zone", set_time_zone, METH_O, "Sets whether local time differs from UTC."},
    {NULL},
};

static struct PyModuleDef definition = {PyModuleDef_HEAD_INIT, "_libc_hooks", NULL, -1, functions};

PyMODINIT_FUNC PyInit__libc_hooks(void) {
    PyObject *module = PyModule_Create(&definition);
    callbacks = PyDict_New();
    if (module == NULL || PyModule_AddObjectRef(module, "callbacks", callbacks) < 0) return NULL;
    hooks_sleep = true;
    hooks_files = true;
    hooks_transfers = true;
    hooks_encodings = true;
    return module;
}
