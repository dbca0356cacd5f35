#include "actors/peer/raft_codec.hpp"

#include "messages/type_ids.hpp"
#include "messages/varint.hpp"

#include <array>
#include <boost/endian/conversion.hpp>
#include <caf/make_message.hpp>
#include <cstdint>
#include <cstring>
#include <string>
#include <type_traits>
#include <typeinfo>
#include <utility>

namespace troupe::peer::raft_codec {

namespace {

/// Calls `action` with a null pointer to each type, until it returns true.
bool any_type(const auto& action) {
  const auto of = [&]<class... Message>(Message*... types) { return (action(types) || ...); };
  return of.template operator()<append, append_reply, forward_propose_v2, forward_read,
                                forward_read_reply, forward_propose>({}, {}, {}, {}, {}, {});
}

/// A payload starts with an empty list of forwarding stages, the type number 0 and a type name.
template <class Message>
constexpr auto prefix_bytes = [] {
  constexpr std::string_view name = caf::type_name<Message>::value;
  std::array<char, 8 + name.size()> bytes{0, 0, 0, 4 + name.size(), '@', '<', '>', '+'};
  name.copy(bytes.data() + 8, name.size());
  return bytes;
}();

template <class Message>
constexpr std::string_view prefix_of{prefix_bytes<Message>.data(), prefix_bytes<Message>.size()};

template <class T>
concept scalar = std::is_integral_v<T> || std::is_enum_v<T>;

/// A CAF inspector. Without a buffer it only counts the bytes.
struct writer {
  using result_type = void;
  static constexpr bool reads_state = true;
  static constexpr bool writes_state = false;

  void operator()(auto&&... fields) {
    (field(fields), ...);
  }

  void bytes(std::string_view part) {
    if (buffer != nullptr)
      part.copy(buffer + size, part.size());
    size += part.size();
  }

  void length(std::size_t number) {
    std::string encoded;
    append_varint(number, encoded);
    bytes(encoded);
  }

  template <class T>
  void field(T& value) {
    if constexpr (scalar<T>) {
      auto big_endian = value;
      if constexpr (sizeof value > 1)
        boost::endian::native_to_big_inplace(big_endian);
      bytes({reinterpret_cast<const char*>(&big_endian), sizeof value});
    } else if constexpr (std::is_same_v<T, blob>) {
      length(value.size());
      bytes(value.view());
      ++blobs;
    } else if constexpr (std::ranges::range<T>) {
      length(value.size());
      for (auto& element : value)
        field(element);
    } else if constexpr (!caf::meta::is_annotation<T>::value) {
      inspect(*this, value);
    }
  }

  char* buffer = nullptr;
  std::size_t size = 0;
  std::size_t blobs = 0;
};

/// A CAF inspector. After a failure the fields have arbitrary values.
struct reader {
  using result_type = void;
  static constexpr bool reads_state = false;
  static constexpr bool writes_state = true;

  void operator()(auto&&... fields) {
    (field(fields), ...);
  }

  std::string_view bytes(std::size_t count) {
    failed = failed || count > rest.size();
    const auto part = rest.substr(0, count);
    rest.remove_prefix(part.size());
    return part;
  }

  std::uint64_t length() {
    std::uint64_t number = 0;
    failed = failed || !take_varint(rest, number);
    return number;
  }

  template <class T>
  void field(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      value = bytes(1) != std::string_view{"\0", 1};
    } else if constexpr (scalar<T>) {
      bytes(sizeof value).copy(reinterpret_cast<char*>(&value), sizeof value);
      if constexpr (sizeof value > 1)
        boost::endian::big_to_native_inplace(value);
    } else if constexpr (std::is_same_v<T, blob>) {
      value = blob::copy_of(bytes(length()));
    } else if constexpr (std::ranges::range<T>) {
      for (auto left = length(); left > 0 && !failed; --left)
        field(value.emplace_back());
    } else if constexpr (!caf::meta::is_annotation<T>::value) {
      inspect(*this, value);
    }
  }

  std::string_view rest;
  bool failed = false;
};

/// Compresses the payload of an encoded message, if that pays.
void compress(caf::io::basp::header header, std::size_t entries,
              storage::batch_compressor& compressor, std::vector<char>& message) {
  const auto payload =
    compressor.compress(std::string_view{message}.substr(caf::io::basp::header_size), entries);
  if (payload.empty())
    return;
  header.flags = compressed_flag;
  header.payload_len = static_cast<std::uint32_t>(payload.size());
  writer sink{.buffer = message.data()};
  sink(header);
  sink.bytes(payload);
  message.resize(sink.size);
}

} // namespace

bool encode(caf::io::basp::header header, const caf::message& content, std::vector<char>& out,
            storage::batch_compressor* compressor) {
  const auto* type = content.size() == 1 ? content.type(0).second : nullptr;
  return type != nullptr && any_type([&]<class Message>(Message*) {
           if (*type != typeid(Message))
             return false;
           // Inspectors take mutable references, but the writer only reads.
           auto& message = const_cast<Message&>(content.get_as<Message>(0));
           writer counter{.size = prefix_of<Message>.size()};
           counter(message);
           header.payload_len = static_cast<std::uint32_t>(counter.size);
           out.resize(caf::io::basp::header_size + counter.size);
           writer sink{.buffer = out.data()};
           sink(header);
           sink.bytes(prefix_of<Message>);
           sink(message);
           if (compressor != nullptr)
             compress(header, sink.blobs, *compressor, out);
           return true;
         });
}

caf::io::basp::header decode_header(std::string_view bytes) {
  caf::io::basp::header header{};
  reader{bytes}(header);
  return header;
}

caf::message decode(std::string_view payload) {
  caf::message result;
  any_type([&]<class Message>(Message*) {
    if (!payload.starts_with(prefix_of<Message>))
      return false;
    Message message;
    reader source{payload.substr(prefix_of<Message>.size())};
    source(message);
    if (!source.failed && source.rest.empty())
      result = caf::make_message(std::move(message));
    return true;
  });
  return result;
}

} // namespace troupe::peer::raft_codec
