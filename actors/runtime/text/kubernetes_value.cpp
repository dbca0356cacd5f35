#include "actors/runtime/text/kubernetes_value.hpp"

#include "actors/runtime/text/base64.hpp"
#include "actors/runtime/text/rfc3339.hpp"
#include "actors/runtime/text/utf8.hpp"
#include "messages/varint.hpp"
#include "messages/wire_reader.hpp"
#include "storage/fs/crc32c.hpp"

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <fmt/format.h>
#include <isa-l/igzip_lib.h>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace troupe::kubernetes {

namespace {

using json = nlohmann::ordered_json;

constexpr std::string_view protobuf_magic{"k8s\0", 4};
constexpr std::string_view encrypted_magic = "k8s:enc:";
/// From Kubernetes 1.38. A byte for the method and a CRC32C follow.
constexpr std::string_view compressed_magic{"\0k8s", 4};
constexpr std::size_t max_uncompressed_bytes = std::size_t{16} << 20;
constexpr std::string_view hidden_text = "(hidden)";
/// Messages beyond these limits are shown as bytes.
constexpr int max_depth = 16;
constexpr std::size_t max_fields = 50'000;
constexpr std::uint64_t max_field_number = 255;

enum class field_type : std::uint8_t { unknown, text, time, map, metadata };

struct known_field {
  std::uint64_t number = 0;
  std::string_view name;
  field_type type = field_type::unknown;
};

constexpr auto object_fields = std::to_array<known_field>({{1, "metadata", field_type::metadata}});

constexpr auto secret_fields = std::to_array<known_field>({
  {1, "metadata", field_type::metadata},
  {2, "data", field_type::map},
  {3, "type", field_type::text},
  {4, "stringData", field_type::map},
  {5, "immutable"},
});

constexpr auto metadata_fields = std::to_array<known_field>({
  {1, "name", field_type::text},
  {2, "generateName", field_type::text},
  {3, "namespace", field_type::text},
  {4, "selfLink", field_type::text},
  {5, "uid", field_type::text},
  {6, "resourceVersion", field_type::text},
  {7, "generation"},
  {8, "creationTimestamp", field_type::time},
  {9, "deletionTimestamp", field_type::time},
  {10, "deletionGracePeriodSeconds"},
  {11, "labels", field_type::map},
  {12, "annotations", field_type::map},
  {13, "ownerReferences"},
  {14, "finalizers", field_type::text},
  {17, "managedFields"},
});

/// Returns the first length-delimited field with this number, or an empty string.
std::string_view field_of(std::string_view message, std::uint64_t number) {
  for (etcd::wire_reader reader{message}; reader.next();)
    if (reader.field() == number && reader.is_length_delimited())
      return reader.bytes();
  return {};
}

bool is_text(std::string_view bytes, std::string_view allowed_controls) {
  const auto is_allowed = [&](char c) {
    return static_cast<unsigned char>(c) >= ' ' || allowed_controls.contains(c);
  };
  return std::ranges::all_of(bytes, is_allowed) && is_utf8(bytes);
}

json text_or_base64(std::string_view bytes) {
  return is_text(bytes, "\n\r\t") ? json(bytes) : json{{"base64", encode_base64(bytes)}};
}

json time_of(std::string_view message) {
  constexpr std::uint64_t year_10000 = 253'402'300'800;
  etcd::wire_reader reader{message};
  if (!reader.next() || reader.field() != 1 || reader.number() >= year_10000 || reader.failed())
    return text_or_base64(message);
  return rfc3339(reader.signed_number());
}

class message_decoder {
public:
  /// Returns none if `bytes` is not a message within the limits. Omits empty fields, which
  /// Kubernetes writes for every unset string.
  std::optional<json> decode(std::string_view bytes, std::span<const known_field> schema,
                             int depth) {
    const auto fields = depth < max_depth ? split(bytes) : std::nullopt;
    if (!fields)
      return std::nullopt;
    auto object = json::object();
    for (const auto& [number, values] : *fields) {
      if (values.size() == 1 && !values[0].number && values[0].bytes.empty())
        continue;
      const auto known = std::ranges::find(schema, number, &known_field::number);
      if (known == schema.end())
        object[std::to_string(number)] = decode_field(values, field_type::unknown, depth);
      else
        object[std::string{known->name}] = decode_field(values, known->type, depth);
    }
    return std::optional<json>{std::in_place, std::move(object)};
  }

private:
  struct wire_value {
    std::optional<std::int64_t> number;
    std::string_view bytes;
  };

  using field_table = std::map<std::uint64_t, std::vector<wire_value>>;

  /// Kubernetes' types have no fixed-width fields, so `reader` fails on those.
  std::optional<field_table> split(std::string_view message) {
    field_table fields;
    etcd::wire_reader reader{message};
    while (reader.next()) {
      if (reader.field() > max_field_number || ++fields_ > max_fields)
        return std::nullopt;
      auto& value = fields[reader.field()].emplace_back();
      if (reader.is_length_delimited())
        value.bytes = reader.bytes();
      else
        value.number = reader.signed_number();
    }
    if (reader.failed())
      return std::nullopt;
    return fields;
  }

  json decode_field(const std::vector<wire_value>& values, field_type type, int depth) {
    if (type == field_type::map) {
      // Each insertion into an ordered_json would take linear time.
      std::map<std::string, json> entries;
      for (const auto& entry : values)
        entries[std::string{field_of(entry.bytes, 1)}] = text_or_base64(field_of(entry.bytes, 2));
      return entries;
    }
    auto array = json::array();
    for (const auto& value : values)
      array.push_back(value.number ? json(*value.number) : decode_bytes(value.bytes, type, depth));
    return std::move(array.size() == 1 ? array[0] : array);
  }

  json decode_bytes(std::string_view bytes, field_type type, int depth) {
    if (type == field_type::time)
      return time_of(bytes);
    std::optional<json> message;
    if (type == field_type::metadata)
      message = decode(bytes, metadata_fields, depth + 1);
    else if (type == field_type::unknown && !is_text(bytes, ""))
      message = decode(bytes, {}, depth + 1);
    return message ? std::move(*message) : text_or_base64(bytes);
  }

  std::size_t fields_ = 0;
};

/// Keeps the names in a map.
template <class Json>
void hide_values(Json& field) {
  if (!field.is_object())
    field = hidden_text;
  else
    for (auto& value : field)
      value = hidden_text;
}

/// Hides all but the fields that are known to be harmless, so a malformed Secret is covered too.
/// Annotations are not harmless: `kubectl apply` copies the data into one.
template <class Json>
void hide_secret(Json& secret) {
  for (const auto& field : secret.items()) {
    const auto& name = field.key();
    auto& value = field.value();
    if (name == "metadata" && value.is_object() && !value.contains("base64")) {
      if (value.contains("annotations"))
        hide_values(value["annotations"]);
    } else if (name != "apiVersion" && name != "kind" && name != "type" && name != "immutable") {
      hide_values(value);
    }
  }
}

std::string indented(const json& object) {
  return object.dump(2, ' ', false, json::error_handler_t::replace);
}

decoded_value decode_protobuf(std::string_view envelope, bool show_secrets) {
  const auto type = field_of(envelope, 1);
  const auto kind = field_of(type, 2);
  if (kind.empty())
    return {};
  const bool secret = kind == "Secret";
  json object{{"apiVersion", field_of(type, 1)}, {"kind", kind}};
  const auto body = field_of(envelope, 2);
  const auto schema = secret ? std::span<const known_field>{secret_fields} : object_fields;
  if (const auto fields = message_decoder{}.decode(body, schema, 0); fields && !body.empty())
    object.update(*fields);
  else
    object["undecoded"] = text_or_base64(envelope);
  if (secret && !show_secrets)
    hide_secret(object);
  return {indented(object), secret};
}

/// Bounds the recursion of `dump`. The parser is not recursive.
void hide_below(nlohmann::json& value, int depth) {
  if (depth == 0)
    value = hidden_text;
  else if (value.is_structured())
    for (auto& child : value)
      hide_below(child, depth - 1);
}

/// Secrets are JSON with --storage-media-type=application/json.
decoded_value decode_json_secret(std::string_view text, bool show_secrets) {
  auto object = nlohmann::json::parse(text, nullptr, false);
  if (!object.is_object() || object["kind"] != "Secret")
    return {};
  if (show_secrets)
    return {std::string{text.substr(0, text.find('\0'))}, true}; // the parser stops there too
  hide_secret(object);
  hide_below(object, max_depth);
  return {object.dump(), true};
}

/// @param rest PROVIDER:VERSION:NAME:CIPHERTEXT
decoded_value describe_encrypted(std::string_view rest) {
  json object;
  for (const auto* name : {"provider", "version", "name"}) {
    const auto colon = rest.find(':');
    if (colon == std::string_view::npos)
      return {};
    object["encrypted"][name] = rest.substr(0, colon);
    rest.remove_prefix(colon + 1);
  }
  object["encrypted"]["bytes"] = rest.size();
  return {indented(object)};
}

/// Returns none if the value is damaged, too large, or has an unknown method.
std::optional<std::string> decompress(std::string_view value) {
  const auto magic_and_method = value.substr(0, compressed_magic.size() + 1);
  if (value.size() < magic_and_method.size() + sizeof(std::uint32_t))
    return std::nullopt;
  const auto stored_crc = boost::endian::load_little_u32(
    reinterpret_cast<const unsigned char*>(value.data() + magic_and_method.size()));
  value.remove_prefix(magic_and_method.size() + sizeof stored_crc);
  if (stored_crc
      != storage::crc32c(std::as_bytes(std::span{value}),
                         storage::crc32c(std::as_bytes(std::span{magic_and_method}))))
    return std::nullopt;
  if (magic_and_method.back() == 0)
    return std::string{value};
  std::uint64_t size = 0;
  if (magic_and_method.back() != 1 || !take_varint(value, size) || size > max_uncompressed_bytes)
    return std::nullopt;
  std::string plain(size, '\0');
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->next_in = reinterpret_cast<std::uint8_t*>(const_cast<char*>(value.data()));
  state->avail_in = static_cast<std::uint32_t>(value.size());
  state->next_out = reinterpret_cast<std::uint8_t*>(plain.data());
  state->avail_out = static_cast<std::uint32_t>(plain.size());
  if (isal_inflate_stateless(state.get()) != ISAL_DECOMP_OK || state->avail_out != 0)
    return std::nullopt;
  return plain;
}

decoded_value decode_uncompressed(std::string_view value, bool show_secrets) {
  if (value.starts_with(protobuf_magic))
    return decode_protobuf(value.substr(protobuf_magic.size()), show_secrets);
  if (value.starts_with(encrypted_magic))
    return describe_encrypted(value.substr(encrypted_magic.size()));
  if (value.starts_with('{') && value.contains("\"Secret\""))
    return decode_json_secret(value, show_secrets);
  return {};
}

} // namespace

decoded_value decode_value(std::string_view value, bool show_secrets) {
  if (!value.starts_with(compressed_magic))
    return decode_uncompressed(value, show_secrets);
  const auto plain = decompress(value);
  if (auto decoded = decode_uncompressed(plain.value_or(""), show_secrets); !decoded.json.empty())
    return decoded;
  if (plain && plain->starts_with('{') && is_utf8(*plain)) // A custom resource.
    return {*plain};
  // It may be a Secret.
  return {indented({{"undecoded", show_secrets ? text_or_base64(value) : json(hidden_text)}}),
          true};
}

} // namespace troupe::kubernetes
