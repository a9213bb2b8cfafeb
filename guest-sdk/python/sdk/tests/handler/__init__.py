"""The handler API, tested with `FakeContext`. These tests need no daemon."""
