#include "actors/mesh/codec.hpp"

#include "actors/client/api/caf_error.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/core/demangle.hpp>
#include <caf/actor_system.hpp>
#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <exception>
#include <string_view>
#include <troupe/client_actor.hpp>
#include <vector>
#include <xxhash.h>

namespace troupe::meshes {

std::uint64_t hash_of(const std::type_info& type) {
  // The Itanium C++ ABI fixes the name, so GCC and Clang agree on it.
  const std::string_view name = type.name();
  return XXH64(name.data(), name.size(), 0);
}

caf::error refusal(kv::error_code code, const std::string& message) {
  return clients::to_caf_error(kv::error{code, message});
}

caf::error unknown_outcome(kv::error_code code, const std::string& message) {
  return clients::to_caf_error(kv::error{code, message, kv::outcome::unknown});
}

std::string describe(const caf::actor_system& system, const caf::error& failure) {
  return failure && failure.category() == clients::error_category ? kv::to_error(failure).what()
                                                                  : system.render(failure);
}

std::string describe(const signature& of) {
  auto text = boost::core::demangle(of.type->name());
  boost::replace_all(text, boost::core::demangle(typeid(std::string).name()), "std::string");
  boost::replace_all(text, " >", ">");
  boost::replace_first(text, "caf::typed_mpi<caf::detail::type_list<", "replies_to<");
  boost::replace_last(text, ", caf::output_tuple<", "::with<");
  text.pop_back();
  return text;
}

std::optional<std::string> encode(const caf::message& content) try {
  std::vector<char> bytes;
  // Without an execution unit, CAF refuses actor handles.
  caf::binary_serializer sink{nullptr, bytes};
  for (std::size_t i = 0; i < content.size(); ++i)
    if (content.save(i, sink))
      return std::nullopt;
  return std::string{bytes.begin(), bytes.end()};
} catch (const std::exception&) {
  return std::nullopt;
}

std::optional<caf::message> decode(const tuple_type& type, const std::string& bytes) try {
  auto content = type.make();
  caf::binary_deserializer source{nullptr, bytes.data(), bytes.size()};
  for (std::size_t i = 0; i < content.size(); ++i)
    if (content.load(i, source))
      return std::nullopt;
  return source.remaining() == 0 && type.matches(content) ? std::optional{content} : std::nullopt;
} catch (const std::exception&) {
  return std::nullopt;
}

std::string encode_error(caf::actor_system& system, const caf::error& failure) {
  const auto& context = failure.context();
  bool is_plain = encode(context).has_value();
  for (std::size_t i = 0; i < context.size(); ++i)
    is_plain = is_plain && context.type(i).second == nullptr;
  caf::error sent{failure.code(), failure.category(),
                  is_plain ? context : caf::make_message(to_string(context))};
  std::vector<char> bytes;
  caf::binary_serializer{system, bytes}(sent);
  return {bytes.begin(), bytes.end()};
}

caf::error decode_error(caf::actor_system& system, const std::string& bytes) {
  caf::error failure;
  if (caf::binary_deserializer{system, bytes.data(), bytes.size()}(failure) || !failure)
    return unknown_outcome(kv::error_code::other, "cannot read the error that the actor returned");
  return failure;
}

} // namespace troupe::meshes
