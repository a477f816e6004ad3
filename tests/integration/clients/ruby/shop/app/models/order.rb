# frozen_string_literal: true

# A customer's order.
class Order < ActiveRecord::Base; end
