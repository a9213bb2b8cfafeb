# Defines the exception that `longjmp` throws. Without this, the library would import it.
.tagtype __c_longjmp i32
.globl __c_longjmp
.hidden __c_longjmp
__c_longjmp:
