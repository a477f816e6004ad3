"""What enqueues and manages jobs."""
