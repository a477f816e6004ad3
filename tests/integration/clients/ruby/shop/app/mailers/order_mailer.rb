# frozen_string_literal: true

# Sends the emails about an order.
class OrderMailer < ActionMailer::Base
  def receipt(order) = mail(from: "shop@example.org", to: order.email, subject: "Receipt", body: "You paid #{order.total.to_s("F")}.")
end
