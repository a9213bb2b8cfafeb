// Prints the sum of its arguments.

let sum = 0
for (let i = 1; i < process.argv.length; i++) {
  sum += i32.parse(process.argv[i])
}
console.log(`${process.argv[0]}: ${sum}`)
