// check_watches FILE: replays a journal of watch streams (journal.py) through the watch validator.
// Exit status: 0 without a violation, 1 with one, 2 if the journal cannot be read.
#include "actors/sim/checks/watch_validator.hpp"

#include <fstream>
#include <iostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace {

using troupe::mvcc::event;

template <class Message>
Message parse(const std::string& payload) {
  Message message;
  if (!message.ParseFromString(payload))
    throw std::runtime_error{"malformed " + message.GetTypeName()};
  return message;
}

std::vector<event> events_of(const etcdserverpb::WatchResponse& revision) {
  std::vector<event> events;
  for (const auto& change : revision.events()) {
    const auto& kv = change.kv();
    events.push_back(
      {.kind = change.type() == mvccpb::Event::PUT ? event::type::put : event::type::deletion,
       .at = {kv.mod_revision(), static_cast<std::int64_t>(events.size())},
       .kv = {.key = kv.key(),
              .value = kv.value(),
              .create_revision = kv.create_revision(),
              .mod_revision = kv.mod_revision(),
              .version = kv.version(),
              .lease = troupe::lease_id{kv.lease()}}});
  }
  return events;
}

void replay(std::istream& journal, troupe::sim::watch_validator& validator) {
  std::int64_t revision = 1;
  std::string kind;
  std::int64_t number = 0;
  std::streamsize size = 0;
  while (journal >> kind) {
    if (!(journal >> number >> size) || size < 0 || journal.get() != '\n')
      throw std::runtime_error{"malformed record header"};
    std::string payload(static_cast<std::size_t>(size), '\0');
    if (!journal.read(payload.data(), size))
      throw std::runtime_error{"truncated record"};
    const auto stream = static_cast<std::uint64_t>(number);
    if (kind == "wrote") {
      if (number != ++revision)
        throw std::runtime_error{"the history lacks revision " + std::to_string(revision)};
      validator.wrote(number, events_of(parse<etcdserverpb::WatchResponse>(payload)));
    } else if (kind == "compacted") {
      validator.compacted(number);
    } else if (kind == "sent") {
      const auto request = parse<etcdserverpb::WatchRequest>(payload);
      if (request.has_create_request())
        validator.asked({stream, request.create_request()});
      else if (request.has_cancel_request())
        validator.asked_to_cancel(stream, request.cancel_request().watch_id());
    } else if (kind == "received") {
      validator.received(stream, parse<etcdserverpb::WatchResponse>(payload));
    } else if (kind == "ended") {
      validator.ended(stream);
    } else {
      throw std::runtime_error{"unknown record " + kind};
    }
  }
  validator.settled();
}

} // namespace

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: check_watches FILE\n";
    return 2;
  }
  std::ifstream journal{argv[1], std::ios::binary};
  if (!journal)
    throw std::runtime_error{std::string{"cannot open "} + argv[1]};
  troupe::sim::watch_validator validator;
  replay(journal, validator);
  for (const auto& violation : validator.violations())
    std::cout << "VIOLATION: " << violation << '\n';
  std::cout << validator.events() << " events validated\n";
  return validator.violations().empty() ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << "check_watches: " << error.what() << '\n';
  return 2;
}
