#include "actors/storage/kv_command.hpp"

#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"

namespace troupe::apply {

namespace {

template <class Command>
std::shared_ptr<kv_command> parse_as(const command& what) {
  auto result = std::make_shared<kv_command>(std::in_place_type<Command>);
  auto& [request, response] = std::get<Command>(*result);
  request = parse<typename Command::first_type>(what);
  response.mutable_header(); // allocates
  return result;
}

} // namespace

std::shared_ptr<kv_command> parse_kv_command(command what) {
  unwrap(what);
  switch (what.kind) {
  case command_kind::put:
    return parse_as<put_command>(what);
  case command_kind::delete_range:
    return parse_as<delete_command>(what);
  case command_kind::txn:
    return parse_as<txn_command>(what);
  default:
    return nullptr;
  }
}

} // namespace troupe::apply
