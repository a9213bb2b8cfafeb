"""The embedded files, and what differs from POSIX in the host's."""
