# frozen_string_literal: true

ActiveRecord::Schema.define do
  create_table :orders do |table|
    table.string :email
    table.decimal :total, precision: 10, scale: 2
    table.boolean :paid, default: false
  end
end
