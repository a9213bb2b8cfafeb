"""The fakes that `jobq.testing` exports."""
