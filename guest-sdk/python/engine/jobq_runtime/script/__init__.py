"""Loads a script, without changing what its top-level code would do if it ran in an attempt.

`evaluation` runs the top-level code under a `recorder`. If the code does nothing that belongs to one attempt, its
result is the snapshot. Otherwise, the host starts over with a `plan`: the `program` pauses before the statement that
had the effect, and the libraries that the remaining statements would import are imported ahead of time.
"""
