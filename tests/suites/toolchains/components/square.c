// Squares the number on its standard input. It uses `longjmp`, SIMD, sign extension and a saturating conversion.
#include <setjmp.h>
#include <stdio.h>
#include <wasm_simd128.h>

static jmp_buf caller;

__attribute__((noinline)) static void jump_with_square(float number) {
    v128_t lanes = wasm_i32x4_splat((signed char)(int)number);
    longjmp(caller, wasm_i32x4_extract_lane(wasm_i32x4_dot_i16x8(lanes, lanes), 0));
}

int main(void) {
    float number;
    scanf("%f", &number);
    int square = setjmp(caller);
    if (square == 0) {
        jump_with_square(number);
    }
    printf("%d\n", square);
}
