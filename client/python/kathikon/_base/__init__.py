"""Settings, secrets, TLS and logs."""
