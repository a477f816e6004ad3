"""The process that outlives a crashed worker."""
