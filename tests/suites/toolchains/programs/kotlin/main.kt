// Allocates many times its memory limit, throws and catches.

class Rejected(val total: Long) : Exception()

fun check(numbers: LongArray) {
    if (numbers.size % 2 == 1) throw Rejected(numbers.sum())
}

fun main() {
    var total = 0L
    for (size in 1..4000) {
        try {
            check(LongArray(size) { it.toLong() })
        } catch (rejected: Rejected) {
            total += rejected.total
        }
    }
    println(total)
}
