#include "actors/mesh/codec.hpp"

#include "actors/client/api/caf_error.hpp"
#include "actors/mesh/exact_codec.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/core/demangle.hpp>
#include <caf/actor_system.hpp>
#include <exception>
#include <string_view>
#include <troupe/client_actor.hpp>
#include <xxhash.h>

namespace troupe::meshes {

std::uint64_t hash_of(std::string_view text) {
  return XXH64(text.data(), text.size(), 0);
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
  auto bytes = serialize_exactly(nullptr, [&](caf::serializer& sink) {
    caf::error failure;
    for (std::size_t i = 0; i < content.size() && !failure; ++i)
      failure = content.save(i, sink);
    return failure;
  });
  return bytes ? std::optional{std::move(*bytes)} : std::nullopt;
} catch (const std::exception&) {
  return std::nullopt;
}

std::optional<caf::message> decode(const tuple_type& type, const std::string& bytes) try {
  auto content = type.make();
  const auto read = [&](caf::deserializer& source) {
    caf::error failure;
    for (std::size_t i = 0; i < content.size() && !failure; ++i)
      failure = content.load(i, source);
    return failure;
  };
  return !deserialize_exactly(nullptr, bytes, read) && type.matches(content)
           ? std::optional{content}
           : std::nullopt;
} catch (const std::exception&) {
  return std::nullopt;
}

std::string encode_error(caf::actor_system& system, const caf::error& failure) {
  const auto& context = failure.context();
  const auto values = encode(context);
  bool is_plain = values.has_value();
  for (std::size_t i = 0; i < context.size(); ++i)
    is_plain = is_plain && context.type(i).second == nullptr;
  const caf::error sent{failure.code(), failure.category(),
                        is_plain ? context : caf::make_message(to_string(context))};
  // Earlier releases ignore the suffix of an error, but refuse an empty error.
  return *serialize_exactly(system.dummy_execution_unit(), [&](caf::serializer& sink) {
    return is_plain && values->ends_with(exact_suffix) ? sink(caf::error{}, sent) : sink(sent);
  });
}

caf::error decode_error(caf::actor_system& system, const std::string& bytes) {
  caf::error failure;
  const auto read = [&](caf::deserializer& source) {
    return caf::error::eval([&] { return source(failure); },
                            [&] { return failure ? caf::error{} : source(failure); });
  };
  if (deserialize_exactly(system.dummy_execution_unit(), bytes, read) || !failure)
    return unknown_outcome(kv::error_code::other, "cannot read the error that the actor returned");
  return failure;
}

} // namespace troupe::meshes
