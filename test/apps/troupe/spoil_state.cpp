/// Changes the state in the data directory of a node that does not run, as nothing in the log says:
///
///   spoil_state DATA_DIR key KEY      the newest value of the key is another one, as if bits had
///                                     changed that no checksum covers
///   spoil_state DATA_DIR record       the state holds one record more, as if an entry had been
///                                     applied wrongly: everything in it fits together
///   spoil_state DATA_DIR user NAME    likewise, but the user is missing

#include "storage/engine/rocksdb_engine.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/mvcc/store.hpp"

#include <exception>
#include <iostream>
#include <string>
#include <vector>

namespace troupe {
namespace {

void change_key(storage::engine& engine, const std::string& key) {
  const auto revision = mvcc::store{engine}.revision();
  std::string record;
  mvcc::key_head head;
  if (engine.latest().get_version(key, revision, record) != storage::read_view::found::yes)
    throw std::runtime_error{"there is no such key"};
  mvcc::decode_head(record, head);
  std::string other;
  mvcc::encode_version(head, "spoiled", other);
  auto batch = engine.make_batch();
  batch->put_version(key, head.mod_revision, other);
  engine.write(*batch);
}

void add_record(storage::engine& engine) {
  mvcc::store store{engine};
  store.put(storage::family::v2, "spoiled", "by a test");
  store.commit(store.applied());
}

void erase_user(storage::engine& engine, const std::string& name) {
  mvcc::store store{engine};
  store.erase(storage::family::auth, "user/" + name);
  store.commit(store.applied());
}

void run(const std::vector<std::string>& arguments) {
  storage::rocksdb_engine engine{arguments.at(0) + "/state", {}};
  if (arguments.at(1) == "key")
    change_key(engine, arguments.at(2));
  else if (arguments.at(1) == "user")
    erase_user(engine, arguments.at(2));
  else
    add_record(engine);
  engine.flush();
}

} // namespace
} // namespace troupe

int main(int count, char** arguments) {
  try {
    troupe::run({arguments + 1, arguments + count});
    return 0;
  } catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
  }
}
