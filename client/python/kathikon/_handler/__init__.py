"""What a running job uses."""
