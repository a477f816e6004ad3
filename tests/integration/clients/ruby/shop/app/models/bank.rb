# frozen_string_literal: true

# A payment service that accepts every charge.
module Bank
  def self.charge(order, idempotency_key:) = "#{order.id} #{idempotency_key}"
end
