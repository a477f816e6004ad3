# frozen_string_literal: true

require "kathikon"
require "minitest/autorun"
require "tempfile"

# Tests reading settings from arguments and the environment.
class SettingsTest < Minitest::Test
  def of(environment = {}, **given) = Kathikon::Settings.new(**given, environment: environment)

  def test_nodes_come_from_the_url_then_from_the_environment_then_from_this_machine
    both = { "KATHIKON_URL" => "http://a:1", "KATHIKON_NODES" => "b:7600" }
    assert_equal %w[c:7680 d:9 e:443 [::1]:80], of(both, url: "c, d:9 https://e;http://[::1]").nodes.map(&:to_s)
    assert_equal ["a:1"], of(both).nodes.map(&:to_s)
    assert_equal %w[b:7680 c:7681], of({ "KATHIKON_NODES" => "b,c:7601" }).nodes.map(&:to_s)
    assert_equal ["127.0.0.1:7680"], of.nodes.map(&:to_s)
  end

  def test_settings_are_read_as_nodes_read_them
    assert_equal ["a:1"], of({ "KATHIKON_URL" => " 'http://a:1/' \n" }).nodes.map(&:to_s)
    assert_equal [0.5, 120.0, 10.0], ["500ms", "'2 m'", ""].map { |text| of({ "KATHIKON_TIMEOUT" => text }).timeout }
  end

  def test_a_setting_loses_only_its_padding_and_one_pair_of_quotes
    wanted = { "\ufeff \t' a '\r\n\v\f" => "a", %("'a'") => "'a'", %("a') => %("a'), '"' => '"', "é\u00a0“à" => "é\u00a0“à", ' "" ' => nil }
    assert_equal wanted, (wanted.to_h { |text, _| [text, of({ "KATHIKON_SPOOL" => text.b }).spool] })
  end

  def test_every_setting_rejects_a_stray_character
    causes = { "“a”" => "starts with the typographic quote U+201C; remove it", "'a\u200b'" => "ends with the invisible character U+200B; remove it",
               "\ufeff\ufeffa" => "starts with the invisible character U+FEFF; remove it", "caf\xe9" => "is not valid UTF-8" }
    %w[URL NODES TIMEOUT TOKEN TOKEN_FILE USER_TOKEN TLS_CA TLS_CERT TLS_KEY SPOOL].product(causes.to_a) do |name, (text, cause)|
      assert_equal "KATHIKON_#{name} #{cause}", assert_raises(Kathikon::Invalid) { of({ "KATHIKON_#{name}" => text }) }.message
    end
    assert_match(/\Aurl starts with/, assert_raises(Kathikon::Invalid) { of(url: "“a”") }.message)
  end

  def test_an_unused_variable_is_not_checked
    unused = { "KATHIKON_GROUP" => "«a»", "KATHIKON_URL" => "“a”", "KATHIKON_TOKEN" => "“a”" } # `kathikon work` sets the job's group
    assert_equal ["b:7680"], of(unused, url: "b", token: "kth_b").nodes.map(&:to_s)
  end

  def test_a_token_file_must_be_utf8
    Tempfile.create do |file|
      { "UTF-16" => "is UTF-16", "UTF-16LE" => "contains a zero byte", "ISO-8859-1" => "is not valid UTF-8" }.each do |encoding, cause|
        File.binwrite(file.path, "kth_é".encode(encoding))
        assert_includes assert_raises(Kathikon::Invalid) { of(token_file: file.path) }.message, "#{file.path} #{cause}"
      end
    end
  end

  def test_what_is_wrong_is_named_without_a_password
    { "http://me:secret@a" => /"a"/, "ftp://a" => /not a valid node address/, " , " => /contains no node address/ }.each do |url, words|
      error = assert_raises(Kathikon::Invalid) { of(url: url) }
      assert_match words, error.message
      refute_match(/secret/, error.message)
    end
    assert_match(/client port \+ 80/, assert_raises(Kathikon::Invalid) { of({ "KATHIKON_NODES" => "a:65500" }) }.message)
    assert_match(/such as 30s/, assert_raises(Kathikon::Invalid) { of({ "KATHIKON_TIMEOUT" => "30" }) }.message)
    assert_match(%r{cannot read the TLS file: /.*nowhere}, assert_raises(Kathikon::Invalid) { of(url: "https://a", tls_ca: "nowhere") }.message)
  end

  def test_a_token_is_read_for_each_request_and_never_shown
    Tempfile.create do |file|
      file.write("\ufeffexport KATHIKON_TOKEN='kth_one'\n")
      file.flush
      secret = of({ "KATHIKON_TOKEN_FILE" => file.path }).secret
      assert_equal({ "Authorization" => "Bearer kth_one" }, secret.headers)
      kept = secret.kept
      kept.headers
      File.write(file.path, "")
      assert_raises(Kathikon::Invalid) { secret.headers }
      assert_equal({ "Authorization" => "Bearer kth_one" }, kept.headers)
      refute_match(/kth_/, kept.inspect)
    end
    refute_match(/kth_two/, assert_raises(Kathikon::Invalid) { of(token_file: "kth_two") }.message)
  end

  def test_the_number_of_a_lease_is_no_token
    assert_equal({ "Authorization" => "Bearer kth_me" }, of({ "KATHIKON_TOKEN" => "17", "KATHIKON_USER_TOKEN" => "kth_me" }).secret.headers)
    assert_empty of({ "KATHIKON_TOKEN" => "17" }).secret.headers
  end
end
