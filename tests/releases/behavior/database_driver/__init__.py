"""The code that the subjects python, ruby and rails share."""
