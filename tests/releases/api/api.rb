# frozen_string_literal: true

# Prints the public API of the Ruby package on RUBYLIB, in the format that test_package_compatibility.sh describes.
require "active_job"
require "kathikon"
require "kathikon/testing"
require "kathikon/worker"

# The modules that programs use. A public name in them is internal only if its comment in the release says so.
NESTED = %w[Attempt Batch BulkResult Change Client Job Made NewJob Outcome Results Selection Spool Task Task::Definition Testing
            Testing::Nodes Testing::Recorded Worker].freeze
MODULES = NESTED.map { |name| "Kathikon::#{name}" } + %w[Kathikon ActiveJob::QueueAdapters::KathikonAdapter]

def show_name(name, location)
  puts name
  file, line = location
  return unless file
  *above, definition = File.readlines(file, encoding: "UTF-8").first(line)
  comment = [*above.reverse.take_while { |text| text.match?(/\A\s*#/) }, definition[/ # .*/]].join
  puts "#{name} is internal" if comment.match?(/\binternal\b|for the engine/i)
end

def show(name, method)
  show_name(name, method.source_location)
  places, keywords = method.parameters.partition { |kind, _| %i[req opt].include?(kind) }
  places.each_with_index do |(kind, _), place|
    puts "#{name} argument #{place}"
    puts "#{name} requires argument #{place}" if kind == :req
  end
  keywords.each do |kind, keyword|
    puts "#{name} keyword #{keyword}" if %i[key keyreq].include?(kind)
    puts "#{name} requires #{keyword}" if kind == :keyreq
    puts "#{name} takes #{kind}" if %i[rest keyrest].include?(kind)
  end
end

def show_module(name)
  return unless Object.const_defined?(name)
  owner = Object.const_get(name)
  show_name(name, owner < Exception ? Object.const_source_location(name) : nil)
  methods = owner.public_instance_methods(false) + (owner.private_instance_methods(false) & [:initialize])
  methods += Kathikon::Management.public_instance_methods if owner == Kathikon::Client && defined?(Kathikon::Management)
  methods.each { |method| show("#{name}##{method}", owner.instance_method(method)) }
  owner.singleton_methods(false).each { |method| show("#{name}.#{method}", owner.method(method)) }
  puts "#{name} has exactly the fields #{owner.members}" if owner < Struct # array patterns match by position and length
  return if owner == Kathikon # its other constants are the implementation's classes
  owner.constants(false).each { |constant| show_name("#{name}::#{constant}", owner.const_source_location(constant)) }
end

# The documentation names the first three files. A running worker of 0.4.0 loads keeper.rb after its gem was upgraded.
%w[worker testing active_job keeper].each do |file|
  puts "kathikon/#{file} can be required" if $LOAD_PATH.resolve_feature_path("kathikon/#{file}")
end
MODULES.each { |name| show_module(name) }
Kathikon.constants.map { |name| Kathikon.const_get(name) }.grep(Class).select { |found| found < Exception }.each do |error|
  show_module(error.name)
  error.ancestors.grep(Class).each { |base| puts "#{error} extends #{base}" }
end
