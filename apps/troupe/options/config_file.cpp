#include "apps/troupe/options/config_file.hpp"

#include "actors/runtime/text/nearest.hpp"
#include "apps/troupe/flags/deprecated_flags.hpp"
#include "apps/troupe/flags/security_keys.hpp"
#include "apps/troupe/options/yaml_document.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <fmt/format.h>
#include <map>
#include <ranges>
#include <set>
#include <system_error>

namespace troupe::options {

namespace {

using node_kind = yaml_node::kind;

struct section_key {
  /// The keys that lead to the mapping, joined by dots. Empty for the top level.
  std::string_view section;
  std::string_view key;
  /// Empty if the key has no effect.
  std::string_view flag_name;
};

/// The keys that are not the name of a flag at the top level.
constexpr auto section_keys = std::to_array<section_key>({
  {"", "experimental-snapshot-catch-up-entries", "experimental-snapshot-catchup-entries"},
  {"", "grpc-additional-server-options", ""},
  {"client-transport-security", "cert-file", "cert-file"},
  {"client-transport-security", "key-file", "key-file"},
  {"client-transport-security", "client-cert-file", "client-cert-file"},
  {"client-transport-security", "client-key-file", "client-key-file"},
  {"client-transport-security", "client-cert-auth", "client-cert-auth"},
  {"client-transport-security", "trusted-ca-file", "trusted-ca-file"},
  {"client-transport-security", "auto-tls", "auto-tls"},
  {"client-transport-security", "allowed-cn", "client-cert-allowed-cn"},
  {"client-transport-security", "allowed-hostname", "client-cert-allowed-hostname"},
  {"client-transport-security", "skip-client-san-verification", ""},
  {"peer-transport-security", "cert-file", "peer-cert-file"},
  {"peer-transport-security", "key-file", "peer-key-file"},
  {"peer-transport-security", "client-cert-file", "peer-client-cert-file"},
  {"peer-transport-security", "client-key-file", "peer-client-key-file"},
  {"peer-transport-security", "client-cert-auth", "peer-client-cert-auth"},
  {"peer-transport-security", "trusted-ca-file", "peer-trusted-ca-file"},
  {"peer-transport-security", "auto-tls", "peer-auto-tls"},
  {"peer-transport-security", "allowed-cn", "peer-cert-allowed-cn"},
  {"peer-transport-security", "allowed-hostname", "peer-cert-allowed-hostname"},
  {"peer-transport-security", "skip-client-san-verification", "peer-skip-client-san-verification"},
  {"socket-options", "reuse-port", "socket-reuse-port"},
  {"socket-options", "reuse-address", "socket-reuse-address"},
  {"discovery-config", "token", "discovery-token"},
  {"discovery-config", "endpoints", "discovery-endpoints"},
  {"discovery-config", "dial-timeout", "discovery-dial-timeout"},
  {"discovery-config", "request-timeout", "discovery-request-timeout"},
  {"discovery-config", "keepalive-time", "discovery-keepalive-time"},
  {"discovery-config", "keepalive-timeout", "discovery-keepalive-timeout"},
  {"discovery-config.client", "endpoints", "discovery-endpoints"},
  {"discovery-config.client", "dial-timeout", "discovery-dial-timeout"},
  {"discovery-config.client", "request-timeout", "discovery-request-timeout"},
  {"discovery-config.client", "keepalive-time", "discovery-keepalive-time"},
  {"discovery-config.client", "keepalive-timeout", "discovery-keepalive-timeout"},
  {"discovery-config.client", "max-request-bytes", ""},
  {"discovery-config.client", "max-recv-bytes", ""},
  {"discovery-config.client.secure", "cert", "discovery-cert"},
  {"discovery-config.client.secure", "key", "discovery-key"},
  {"discovery-config.client.secure", "cacert", "discovery-cacert"},
  {"discovery-config.client.secure", "server-name", ""},
  {"discovery-config.client.secure", "insecure-transport", "discovery-insecure-transport"},
  {"discovery-config.client.secure", "insecure-skip-tls-verify",
   "discovery-insecure-skip-tls-verify"},
  {"discovery-config.client.auth", "username", "discovery-user"},
  {"discovery-config.client.auth", "password", "discovery-password"},
});

std::string key_path(std::string_view section, std::string_view key) {
  return std::string{section} + (section.empty() ? "" : ".") + std::string{key};
}

bool is_section(std::string_view path) {
  return !path.empty() && std::ranges::count(section_keys, path, &section_key::section) > 0;
}

/// The keys of a section with their flags. A subsection has no flag.
std::map<std::string_view, std::string_view> keys_of(std::string_view section) {
  std::map<std::string_view, std::string_view> result;
  if (section.empty())
    for (const auto* one : server_flags().all)
      if (one->name != "config-file" && !is_action(*one))
        result[one->name] = one->name;
  for (const auto& one : section_keys) {
    const auto last = one.section.substr(one.section.rfind('.') + 1);
    if (one.section == section)
      result[one.key] = one.flag_name;
    else if (!last.empty() && key_path(section, last) == one.section)
      result[last] = {};
  }
  return result;
}

/// Quotes the start of `text` for an error. Escapes show characters that look like a space or a
/// hyphen but are none.
std::string excerpt(std::string_view text) {
  constexpr std::size_t longest = 200;
  std::string result;
  for (const char c : text.substr(0, longest))
    result += c >= ' ' && c <= '~' ? std::string{c}
                                   : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return '"' + result + (text.size() > longest ? "...\"" : "\"");
}

/// Returns a YAML 1.1 boolean as a flag takes it, and other text unchanged.
std::string boolean_text(const std::string& text) {
  for (const std::string_view yes : {"y", "Y", "yes", "Yes", "YES", "on", "On", "ON"})
    if (text == yes)
      return "true";
  for (const std::string_view no : {"n", "N", "no", "No", "NO", "off", "Off", "OFF"})
    if (text == no)
      return "false";
  return text;
}

/// Returns a whole YAML 1.1 number, such as 1_000 or 8e9, as a flag takes it, and other text
/// unchanged.
std::string integer_text(const std::string& text) {
  auto digits = text;
  std::erase(digits, '_');
  if (parse_integer(digits) || parse_count(digits))
    return digits;
  const auto* first = digits.data() + (digits.starts_with('+') ? 1 : 0);
  const auto* last = digits.data() + digits.size();
  double number = 0;
  const auto [end, error] = std::from_chars(first, last, number);
  const bool is_whole = error == std::errc{} && end == last && std::abs(number) < 0x1p64
                        && number == std::trunc(number);
  return is_whole ? fmt::format("{:.0f}", number) : text;
}

/// Returns a scalar in the syntax of the flag.
std::string flag_text(const server_flag& which, const yaml_node& value) {
  auto text = value.is_block ? boost::algorithm::trim_copy(value.text) : value.text;
  switch (which.kind) {
  case flag_kind::boolean:
    return boolean_text(text);
  case flag_kind::integer:
  case flag_kind::count:
  case flag_kind::bytes:
  case flag_kind::signed_bytes:
    return integer_text(text);
  case flag_kind::duration: {
    const auto nanoseconds = parse_integer(integer_text(text));
    return nanoseconds ? std::to_string(*nanoseconds) + "ns" : text;
  }
  default:
    // A YAML 1.1 library reads `proxy: off` as a boolean and writes it back as one.
    if ((which.name == "proxy" || which.name == "console") && boolean_text(text) == "false")
      return "off";
    if (which.name == "console" && boolean_text(text) == "true")
      return "on";
    // A member may already have its data in a directory whose name has the block's newline.
    std::error_code ignored;
    const bool is_kept =
      value.is_block && (which.name == "data-dir" || which.name == "name")
      && std::filesystem::is_directory(value.text + (which.name == "name" ? ".etcd" : ""), ignored);
    return is_kept ? value.text : text;
  }
}

/// These settings identify a member or a cluster. If an unset variable in a template selected
/// their defaults, the member would found another cluster.
bool keeps_empty_text(const server_flag& which) {
  return which.name == "name" || which.name == "initial-cluster"
         || which.name == "initial-cluster-token";
}

/// Returns the key under which etcd reads a flag.
std::string key_path_of(std::string_view flag_name) {
  const auto* const found = std::ranges::find(section_keys, flag_name, &section_key::flag_name);
  return found == section_keys.end() ? std::string{flag_name}
                                     : key_path(found->section, found->key);
}

/// Returns false if the value is empty, zero or false, or has only such values.
bool turns_something_on(const yaml_node& value) {
  if (value.type == node_kind::scalar)
    return !value.text.empty() && parse_boolean(boolean_text(value.text)).value_or(true);
  const std::size_t step = value.type == node_kind::mapping ? 2 : 1;
  for (auto i = step - 1; i < value.children.size(); i += step)
    if (turns_something_on(*value.children[i]))
      return true;
  return false;
}

/// Turns the mappings of a document into settings.
class settings_reader {
public:
  settings_reader(problem_list& problems, std::vector<notice>& notices)
      : problems_(problems), notices_(notices) {}

  void read_section(const std::string& section, const yaml_node& content) {
    if (content.type == node_kind::null)
      return;
    if (content.type != node_kind::mapping)
      return problems_.add(
        content.line, "expected a mapping (lines of the form \"key: value\", with a plain space)"
                        + (section.empty() ? "" : " under \"" + section + "\""));
    const auto keys = keys_of(section);
    std::set<std::string> seen;
    for (const auto& [key, value, is_merged] : entries_of(content)) {
      // As in etcd, the case of a key does not matter.
      const auto name = boost::algorithm::to_lower_copy(key->text);
      const auto path = key_path(section, name);
      const auto found = keys.find(name);
      if (found == keys.end()) {
        strays_.push_back({section, key, value});
        continue;
      }
      if (seen.contains(name))
        repeated.push_back(path + " (line " + std::to_string(key->line) + ")");
      if (!is_merged)
        seen.insert(name);
      if (is_section(path))
        read_section(path, *value);
      else if (section.empty() && key_path_of(name).find("-security.") != std::string::npos)
        strays_.push_back({section, key, value, find_flag(name)});
      else if (!found->second.empty())
        read_value(*find_flag(found->second), *key, *value);
      else if (turns_something_on(*value))
        ignore(*key, excerpt(path) + " has no effect");
    }
  }

  /// To be called last: a key that etcd ignores overrides one that it reads only if that has its
  /// default, and only to add protection.
  void read_stray_keys() {
    const auto regular = given;
    for (const auto& [section, key, value, same_name] : strays_) {
      const auto* meant =
        same_name != nullptr ? same_name : protective_flag_of(section, normalized_key(key->text));
      if (meant == nullptr) {
        add_unknown(*key, *value, section);
      } else if ((is_protective(*meant) ? regular.differs(*meant) : regular.is_set(meant->name))
                 || (same_name == nullptr && given.differs(*meant))) {
        ignore(*key, excerpt(key->text) + " is overridden by " + excerpt(key_path_of(meant->name)));
      } else {
        read_value(*meant, *key, *value);
        if (same_name == nullptr || given.differs(*meant))
          warn("applying a key of the configuration file that etcd ignores", *key,
               excerpt(key->text) + " is read as " + excerpt(key_path_of(meant->name)));
      }
    }
  }

  settings given;
  /// The keys that override an earlier one in the same mapping.
  std::vector<std::string> repeated;

private:
  struct entry {
    const yaml_node* key;
    const yaml_node* value;
    bool is_merged;
  };

  /// A key that etcd does not read in its section.
  struct stray_key {
    std::string section;
    const yaml_node* key;
    const yaml_node* value;
    /// The TLS flag of this name, for a key at the top level.
    const server_flag* same_name = nullptr;
  };

  /// Returns the entries of a mapping, with those that a merge key (`<<`) brings in its place.
  std::vector<entry> entries_of(const yaml_node& mapping) {
    std::vector<entry> result;
    // A stack whose top is the next entry. Of the mappings in a merged list, the first one wins.
    std::vector<entry> pending;
    const auto push = [&](const yaml_node& from, bool is_merged) {
      if (from.type != node_kind::mapping)
        return problems_.add(from.line, "\"<<\" takes a mapping or a list of mappings");
      read_mappings_.insert(&from);
      for (auto i = from.children.size(); i > 0; i -= 2)
        pending.push_back({from.children[i - 2].get(), from.children[i - 1].get(), is_merged});
    };
    push(mapping, false);
    while (!pending.empty()) {
      const auto next = pending.back();
      pending.pop_back();
      if (next.key->text != "<<")
        result.push_back(next);
      else if (next.value->type != node_kind::sequence)
        push(*next.value, true);
      else
        for (const auto& item : next.value->children)
          push(*item, true);
    }
    return result;
  }

  void warn(std::string message, const yaml_node& key, const std::string& detail) {
    notices_.push_back(
      {log::level::warn, std::move(message), {{"line", key.line}, {"detail", detail}}});
  }

  void ignore(const yaml_node& key, const std::string& detail) {
    warn("ignoring a key of the configuration file", key, detail);
  }

  /// Returns whether a security setting that is never read lies below `value`.
  bool hides_protection(const yaml_node& value) const {
    const auto& children = value.children;
    const bool has_keys = value.type == node_kind::mapping;
    for (std::size_t i = has_keys ? 1 : 0; i < children.size(); i += has_keys ? 2 : 1) {
      const auto& child = *children[i];
      const bool is_named = has_keys && sounds_protective(normalized_key(children[i - 1]->text));
      if (!read_mappings_.contains(&child)
          && (is_named ? turns_something_on(child) : hides_protection(child)))
        return true;
    }
    return false;
  }

  void add_unknown(const yaml_node& key, const yaml_node& value, const std::string& section) {
    // The rest is a value, and may be a password.
    const auto name = key.text.substr(0, key.text.find_first_of(":="));
    const bool holds_value = name != key.text;
    const auto word = normalized_key(name);
    auto text =
      (holds_value ? "expected a colon and a space after " : "unknown key ") + excerpt(name);
    const server_flag* meant = nullptr;
    constexpr std::size_t longest = 100;
    if (!section.empty() && find_flag(word) != nullptr && !keys_of(section).contains(word)) {
      meant = find_flag(word);
      text += " under \"" + section + "\"; it belongs at the top level";
    } else if (++searches_ <= max_searches && word.size() <= longest) {
      const auto keys = keys_of(section);
      const auto names = std::views::keys(keys);
      const auto close = nearest(word, {names.begin(), names.end()});
      meant = close.empty() ? nullptr : find_flag(keys.at(close));
      if (!close.empty() && close != name)
        text += "; did you mean " + excerpt(close) + "?";
    }
    const bool is_anchor_holder =
      word.starts_with("x-") || word.starts_with('.') || read_mappings_.contains(&value);
    const bool protects =
      sounds_protective(word) || hides_protection(value)
      || (meant != nullptr ? is_protective(*meant) : sounds_protective(key_path(section, word)));
    if (is_anchor_holder || !protects || (!holds_value && !turns_something_on(value))) {
      ignore(key, text);
      return;
    }
    problems_.add(key.line, text + " (a security setting is never ignored: correct or remove it)");
    if (meant != nullptr)
      problems_.mark_invalid(meant->name);
  }

  void read_value(const server_flag& which, const yaml_node& key, const yaml_node& value) {
    problems_.locate(which, key.line);
    given.unset(which);
    if (value.type == node_kind::null)
      return;
    const auto reject = [&](const std::string& text) {
      if (which.kind == flag_kind::ignored || is_ignored_leftover(which, std::nullopt)) {
        ignore(key, text);
        return;
      }
      problems_.add(key.line, text);
      problems_.mark_invalid(which.name);
    };
    const bool takes_list = which.kind == flag_kind::list || which.kind == flag_kind::urls;
    const auto is_nested = [](const auto& item) {
      return item->type == node_kind::sequence || item->type == node_kind::mapping;
    };
    std::vector<std::string> items;
    if (value.type == node_kind::scalar) {
      items.push_back(flag_text(which, value));
    } else if (takes_list && value.type == node_kind::sequence
               && std::ranges::none_of(value.children, is_nested)) {
      for (const auto& item : value.children)
        if (item->type == node_kind::scalar && !item->text.empty())
          items.push_back(flag_text(which, *item));
    } else if (!value.children.empty()) {
      return reject("the value of " + excerpt(key.text)
                    + (takes_list ? " must be text or a list of texts"
                                  : " must be a single value, not a list or a mapping"));
    }
    auto text = boost::algorithm::join(items, ",");
    if (text.empty() && !keeps_empty_text(which))
      return;
    // etcd takes this zero for the default only in a file.
    if (which.name == "self-signed-cert-validity" && text == "0")
      return;
    if (const auto problem = problem_with(which, text); !problem.empty())
      return reject("invalid value " + excerpt(text) + " for " + excerpt(key.text) + ": "
                    + problem);
    if (is_ignored_leftover(which, text))
      return reject(excerpt(key.text) + ": " + std::string{which.missing});
    // A common name can contain a comma.
    if (value.type == node_kind::sequence && which.name.ends_with("-allowed-cn"))
      given.set_list(which, std::move(items));
    else
      given.set(which, std::move(text));
  }

  /// Bounds the slow searches for a similar key.
  static constexpr std::size_t max_searches = 200;

  problem_list& problems_;
  std::vector<notice>& notices_;
  std::vector<stray_key> strays_;
  /// One of these below an unknown key has its effect through an alias.
  std::set<const yaml_node*> read_mappings_;
  std::size_t searches_ = 0;
};

std::string file_content(const std::string& path) try {
  return read_small_file(path);
} catch (const std::range_error& error) {
  throw yaml_error(0, error.what());
} catch (const std::system_error& error) {
  throw option_error::transient("open " + path + ": " + error.what());
}

} // namespace

settings read_config_file(const std::string& path, problem_list& problems,
                          std::vector<notice>& notices) {
  yaml_document document;
  try {
    document = parse_yaml(file_content(path));
  } catch (const yaml_error& error) {
    problems.add(error.line, error.what());
    throw option_error{problems.texts()};
  }
  settings_reader reader{problems, notices};
  reader.read_section("", *document.root);
  reader.read_stray_keys();
  if (document.root->type == node_kind::null)
    notices.push_back({log::level::warn, "the configuration file is empty", {{"path", path}}});
  if (!reader.repeated.empty())
    notices.push_back({log::level::warn,
                       "the configuration file repeats these keys; the last value counts",
                       {{"keys", reader.repeated}}});
  if (document.ignored_from_line > 0)
    problems.add(document.ignored_from_line,
                 "a second YAML document would be ignored: join it with the first, or remove it");
  return reader.given;
}

} // namespace troupe::options
