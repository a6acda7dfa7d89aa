// Keeps the program from needing a glibc newer than 2.34. test_hosts.py checks that.

#include <math.h>

// Swift's Glibc module refers to hypotf, whose symbol has version 2.35. The squares of two floats
// neither overflow nor underflow as doubles.
__attribute__((visibility("hidden"))) float hypotf(float x, float y) {
    if (isinf(x) || isinf(y)) return INFINITY;
    return (float)sqrt((double)x * x + (double)y * y);
}
