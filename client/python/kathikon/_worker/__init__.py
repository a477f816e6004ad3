"""What claims and runs jobs."""
