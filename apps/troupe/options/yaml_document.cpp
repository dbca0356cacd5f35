#include "apps/troupe/options/yaml_document.hpp"

#include "actors/runtime/text/utf8.hpp"

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <iterator>
#include <map>
#include <new>
#include <utility>
#include <yaml.h>

namespace troupe::options {

namespace {

using node_ptr = std::shared_ptr<const yaml_node>;

std::string string_of(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

/// Removes the first line from `text` and returns it. Lines end in LF, CRLF or CR.
std::string_view take_line(std::string_view& text) {
  const auto line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
  return line;
}

std::size_t line_at(std::string_view text, std::size_t offset) {
  std::size_t line = 0;
  for (auto rest = text.substr(0, offset + 1); !rest.empty(); take_line(rest))
    ++line;
  return line;
}

/// Converts UTF-16 or UTF-32, in code units of type `Unit`, to UTF-8.
template <class Unit>
std::string wide_to_utf8(std::string_view text, bool is_big_endian) {
  std::vector<Unit> units(text.size() / sizeof(Unit));
  for (std::size_t i = 0; i < units.size() * sizeof(Unit); ++i) {
    const auto place = is_big_endian ? sizeof(Unit) - 1 - (i % sizeof(Unit)) : i % sizeof(Unit);
    units[i / sizeof(Unit)] |=
      static_cast<Unit>(std::uint32_t{static_cast<unsigned char>(text[i])} << (8 * place));
  }
  std::string result;
  for (auto next = units.begin(); next != units.end();) {
    const auto code = boost::locale::utf::utf_traits<Unit>::decode(next, units.end());
    if (!boost::locale::utf::is_valid_codepoint(code) || text.size() % sizeof(Unit) != 0)
      throw yaml_error(0, "the file is binary, or broken UTF-16 or UTF-32; save it as UTF-8 text");
    append_utf8(result, code);
  }
  return result;
}

/// Detects the encoding by the byte order mark, or by the zeros in an ASCII first character.
std::string to_utf8(std::string_view text) {
  using namespace std::string_view_literals;
  if (text.size() < 4)
    return std::string{text};
  if (text.starts_with("\0\0"sv) || text.substr(2, 2) == "\0\0"sv)
    return wide_to_utf8<char32_t>(text, text[0] == '\0');
  if (text.starts_with("\xfe\xff") || text[0] == '\0')
    return wide_to_utf8<char16_t>(text, true);
  if (text.starts_with("\xff\xfe") || text[1] == '\0')
    return wide_to_utf8<char16_t>(text, false);
  return std::string{text};
}

/// A byte that libyaml would refuse passes through it as this private-use code point plus the byte.
constexpr std::uint32_t first_masked_byte = 0x10ff00;

/// Masks control characters other than NUL, and bytes that are not UTF-8, such as Latin-1 text.
std::string mask_bytes(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    const auto [code, length, valid] = first_character(text);
    const bool is_kept =
      valid
      && (code == 0 || code == '\t' || code == '\n' || code == '\r' || code == 0x85
          || (code >= ' ' && code <= '~') || (code >= 0xa0 && code < 0xfffe)
          || (code > 0xffff && code < first_masked_byte));
    if (is_kept)
      result += text.substr(0, length);
    else
      append_utf8(result, first_masked_byte + static_cast<unsigned char>(text[0]));
    text.remove_prefix(is_kept ? length : 1);
  }
  return result;
}

/// The inverse of `mask_bytes`.
std::string unmask_bytes(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    const auto next = first_character(text);
    if (next.code >= first_masked_byte)
      result += static_cast<char>(next.code - first_masked_byte);
    else
      result += text.substr(0, next.length);
    text.remove_prefix(next.length);
  }
  return result;
}

/// Replaces the tabs that indent a comment or an empty line, which libyaml refuses, with spaces.
std::string untab_comments(std::string text) {
  for (std::string_view rest = text; !rest.empty();) {
    const auto start = text.end() - std::ssize(rest);
    const auto line = take_line(rest);
    const auto indent = line.substr(0, line.find_first_not_of(" \t"));
    if (indent.size() == line.size() || line[indent.size()] == '#')
      std::fill_n(start, indent.size(), ' ');
  }
  return text;
}

/// Returns the likely cause of a syntax error at `line`, or an empty text. The parser may notice a
/// mistake only a few lines after it.
std::string syntax_hint(std::string_view text, std::size_t line) {
  constexpr std::pair<std::string_view, std::string_view> hints[] = {
    {"```", "a Markdown code fence; remove it"},
    {"\xc2\xa0", "a no-break space; replace it with a space"},
    {"\\ud8", "a surrogate pair; write the character itself"},
    {"\\uD8", "a surrogate pair; write the character itself"},
    {" // ", "a // comment; comments start with #"},
    {"\t", "a tab; indent with spaces"}};
  constexpr std::size_t lines_back = 2;
  std::string result;
  for (std::size_t i = 1; i <= line; ++i) {
    const auto current = " " + std::string{take_line(text)};
    for (const auto& [mark, hint] : hints)
      if (i + (mark == "\t" ? 0 : lines_back) >= line && result.empty()
          && current.find(mark) != current.npos)
        result = "; line " + std::to_string(i) + " has " + std::string{hint};
  }
  return result;
}

/// Builds nodes from the events of libyaml, of which etcd's parser is a port. The limits are
/// checked at each event, so an oversized document is never built.
class yaml_reader {
public:
  explicit yaml_reader(std::string_view text) : text_(text) {
    if (yaml_parser_initialize(&parser_) == 0)
      throw std::bad_alloc{};
    yaml_parser_set_input_string(
      &parser_, reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data()),
      text.size());
  }

  yaml_reader(const yaml_reader&) = delete;
  yaml_reader& operator=(const yaml_reader&) = delete;

  ~yaml_reader() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }

  yaml_document read() {
    next(); // The start of the stream.
    if (next() == YAML_STREAM_END_EVENT)
      return {std::make_shared<yaml_node>()};
    next();
    auto root = read_node(1);
    next(); // The end of the document.
    return {std::move(root), first_ignored_line()};
  }

private:
  struct expansion {
    std::size_t nodes = 0;
    std::size_t bytes = 0;
  };

  struct anchored_node {
    node_ptr node;
    expansion size;
  };

  std::size_t line() const {
    return event_.start_mark.line + 1;
  }

  yaml_event_type_t next() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) == 0)
      fail();
    return event_.type;
  }

  [[noreturn]] void fail() const {
    std::string problem = parser_.problem != nullptr ? parser_.problem : "out of memory";
    if (parser_.error == YAML_READER_ERROR)
      throw yaml_error(line_at(text_, parser_.problem_offset),
                       problem + "; save the file as UTF-8 text");
    const auto at = parser_.problem_mark.line + 1;
    if (parser_.context != nullptr)
      problem += " " + std::string{parser_.context} + " from line "
                 + std::to_string(parser_.context_mark.line + 1);
    throw yaml_error(at, "invalid YAML: " + problem + syntax_hint(text_, at));
  }

  /// As in etcd, even a syntax error after the first document is ignored.
  std::size_t first_ignored_line() try {
    while (next() != YAML_STREAM_END_EVENT) {
      const bool is_empty = event_.type == YAML_SCALAR_EVENT && event_.data.scalar.length == 0;
      if (!is_empty && event_.type != YAML_DOCUMENT_START_EVENT
          && event_.type != YAML_DOCUMENT_END_EVENT)
        return line();
    }
    return 0;
  } catch (const yaml_error& error) {
    return error.line;
  }

  void count(expansion more) {
    total_.nodes += more.nodes;
    total_.bytes += more.bytes;
    if (total_.nodes > max_yaml_nodes || total_.bytes > max_yaml_bytes)
      throw yaml_error(line(), "with its aliases expanded, the file exceeds the limit of "
                                 + std::to_string(max_yaml_nodes) + " keys and values or "
                                 + std::to_string(max_yaml_bytes) + " bytes");
  }

  node_ptr read_alias() {
    const auto name = string_of(event_.data.alias.anchor);
    const auto found = anchors_.find(name);
    if (found == anchors_.end())
      // The name is not shown: it may be an unquoted password.
      throw yaml_error(
        line(), "invalid YAML: the alias has no anchor before it; quote text that starts with *");
    count(found->second.size);
    return found->second.node;
  }

  void read_scalar(yaml_node& node) {
    const auto& scalar = event_.data.scalar;
    const auto tag = string_of(scalar.tag);
    if (tag == "tag:yaml.org,2002:binary")
      throw yaml_error(line(), "!!binary values are not supported; write the value as text");
    node.text = unmask_bytes({reinterpret_cast<const char*>(scalar.value), scalar.length});
    count({.nodes = 0, .bytes = node.text.size() + tag.size()});
    node.is_block =
      scalar.style == YAML_LITERAL_SCALAR_STYLE || scalar.style == YAML_FOLDED_SCALAR_STYLE;
    const auto& text = node.text;
    if (text.find('\0') != text.npos)
      throw yaml_error(line(), "the text contains a NUL character");
    const bool is_null =
      tag == YAML_NULL_TAG
      || (tag.empty() && scalar.style == YAML_PLAIN_SCALAR_STYLE
          && (text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL"));
    node.type = is_null ? yaml_node::kind::null : yaml_node::kind::scalar;
  }

  /// Reads the node that starts with the current event.
  node_ptr read_node(std::size_t depth) {
    if (event_.type == YAML_ALIAS_EVENT)
      return read_alias();
    if (depth > max_yaml_depth)
      throw yaml_error(line(), "values are nested deeper than the limit of "
                                 + std::to_string(max_yaml_depth) + " levels");
    const auto before = total_;
    count({.nodes = 1, .bytes = 0});
    auto node = std::make_shared<yaml_node>();
    node->line = line();
    std::string anchor;
    if (event_.type == YAML_SCALAR_EVENT) {
      anchor = string_of(event_.data.scalar.anchor);
      read_scalar(*node);
    } else {
      const bool is_mapping = event_.type == YAML_MAPPING_START_EVENT;
      anchor = string_of(is_mapping ? event_.data.mapping_start.anchor
                                    : event_.data.sequence_start.anchor);
      node->type = is_mapping ? yaml_node::kind::mapping : yaml_node::kind::sequence;
      while (next() != (is_mapping ? YAML_MAPPING_END_EVENT : YAML_SEQUENCE_END_EVENT))
        node->children.push_back(read_node(depth + 1));
    }
    if (!anchor.empty())
      anchors_[anchor] = {node, {total_.nodes - before.nodes, total_.bytes - before.bytes}};
    return node;
  }

  std::string_view text_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  std::map<std::string, anchored_node> anchors_;
  expansion total_;
};

} // namespace

yaml_document parse_yaml(std::string_view text) {
  if (text.size() > max_yaml_bytes)
    throw yaml_error(0, "the file is larger than the limit of " + std::to_string(max_yaml_bytes)
                          + " bytes");
  const auto prepared = untab_comments(mask_bytes(to_utf8(text)));
  return yaml_reader{prepared}.read();
}

} // namespace troupe::options
