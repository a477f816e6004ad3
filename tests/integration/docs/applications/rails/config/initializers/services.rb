# frozen_string_literal: true

# Reports the calls of services, the saves and the new members to interrupt.py.
require "net/http"

def report_event(kind, subject, detail = nil)
  response = Net::HTTP.start("127.0.0.1", ENV.fetch("SERVICES_PORT"), read_timeout: nil) { |http| http.get("/#{kind}/#{subject}/#{detail}") }
  response.value
  sleep 0.01 while response.code == "202" && !Kathikon.current.stopping?
end

class Product < ActiveRecord::Base; end

module Catalog
  def self.read_page(file, page) = report_event("read", file, page) || Array.new(10) { |row| { id: (100 * file) + (10 * page) + row } }
end

Rails.application.config.to_prepare do
  Bank.define_singleton_method(:charge) { |order, idempotency_key:| report_event("charge", order.id, idempotency_key) }
  OrderMailer.deliver_later_queue_name = "unserved" # a delivery would report its event again
  OrderMailer.define_singleton_method(:receipt) { |order| report_event("mail", order.id) || super(order) }
end

Kathikon::Attempt.prepend(Module.new do
  def save_checkpoint(page) = report_event("save", args["arguments"].first, page) || super
end)

Kathikon::Batch.prepend(Module.new do
  def enqueue(job, **) = report_event("member", Kathikon::NewJob.from(job).args["arguments"].first["_aj_globalid"][/\d+$/]) || super
end)
