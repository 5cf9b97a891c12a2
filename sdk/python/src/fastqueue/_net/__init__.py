"""HTTP calls and the stream, with their retries."""
