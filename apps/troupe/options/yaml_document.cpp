#include "apps/troupe/options/yaml_document.hpp"

#include <algorithm>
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

/// Returns the number of the line that follows `text`. Lines end in LF, CRLF or CR.
std::size_t line_after(std::string_view text) {
  return 1
         + static_cast<std::size_t>(
           std::max(std::ranges::count(text, '\n'), std::ranges::count(text, '\r')));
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
      throw yaml_error(line_after(text_.substr(0, parser_.problem_offset)),
                       problem + "; save the file as UTF-8 text");
    problem += " at column " + std::to_string(parser_.problem_mark.column + 1);
    // The scanner stops at the character that it refuses, and a tab is invisible.
    if (parser_.error == YAML_SCANNER_ERROR && *parser_.buffer.pointer == '\t')
      problem += " (a tab; indent with spaces)";
    if (parser_.context != nullptr)
      problem += " " + std::string{parser_.context} + " from line "
                 + std::to_string(parser_.context_mark.line + 1);
    throw yaml_error(parser_.problem_mark.line + 1,
                     "invalid YAML: " + problem
                       + ". If the line looks right, check the ones before it for a no-break "
                         "space or a // comment");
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
    node.text.assign(reinterpret_cast<const char*>(scalar.value), scalar.length);
    count({.nodes = 0, .bytes = node.text.size() + tag.size()});
    node.is_block =
      scalar.style == YAML_LITERAL_SCALAR_STYLE || scalar.style == YAML_FOLDED_SCALAR_STYLE;
    const auto& text = node.text;
    if (text.contains('\0'))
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
  return yaml_reader{text}.read();
}

} // namespace troupe::options
