"""A shop that charges for orders, sends receipts and sums up its revenue."""
