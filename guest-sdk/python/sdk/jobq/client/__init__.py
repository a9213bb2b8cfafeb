"""The clients, which enqueue and inspect jobs over HTTP or in the application's own transaction."""
