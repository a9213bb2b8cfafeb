/* WASI's headers don't declare this function. libxml2_support.c defines it. */
int dup(int descriptor);
