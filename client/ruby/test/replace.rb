# frozen_string_literal: true

# Replaces a method while a block runs. Minitest 6 no longer includes `stub`.
module Replace
  # The method returns `value`, or calls it if it is a Proc.
  def self.during(object, name, value)
    original, verbose = object.method(name), $VERBOSE
    $VERBOSE = nil
    object.define_singleton_method(name) { |*arguments, &block| value.is_a?(Proc) ? value.call(*arguments, &block) : value }
    yield original
  ensure
    object.define_singleton_method(name, original)
    $VERBOSE = verbose
  end

  # Gives a constant another value while the block runs.
  def self.constant(owner, name, value)
    original = owner.send(:remove_const, name)
    owner.const_set(name, value)
    yield
  ensure
    owner.send(:remove_const, name)
    owner.const_set(name, original)
  end
end
