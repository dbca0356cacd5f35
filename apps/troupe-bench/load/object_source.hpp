#pragma once

#include "apps/troupe-bench/load/object_text.hpp"
#include "apps/troupe-bench/load/sources.hpp"

#include <deque>
#include <map>

namespace troupe::bench {

/// Summarizes a set of keys, so that a list or a watch can be checked without a copy of the store.
struct key_digest {
  std::int64_t keys = 0;
  std::int64_t revision_sum = 0; // of their mod revisions

  /// Replaces a key's mod revision. 0 stands for a key that does not exist.
  void replace(std::int64_t before, std::int64_t after) {
    keys += (after != 0 ? 1 : 0) - (before != 0 ? 1 : 0);
    revision_sum += after - before;
  }

  bool operator==(const key_digest&) const = default;
};

/// Reads and writes the objects of one Kubernetes resource as kube-apiserver does, and checks each
/// response. A call takes the object that was unused longest, so calls in flight never conflict.
class object_source : public call_source {
public:
  /// `update_recent` takes the object that was used last instead, as while a pod starts.
  enum class verb : std::uint8_t { create, get, update, update_recent, remove };

  /// The first `objects` calls create objects. Later ones repeat `cycle`, and create an object if
  /// all are in use.
  object_source(std::string prefix, std::uint64_t objects, object_text text,
                std::vector<verb> cycle);

  rpc_method method() const override;
  void request(std::uint64_t call, std::string& to) override;
  std::string judge(std::uint64_t call, std::string_view answer, instant sent, instant at) override;

  const std::string& prefix() const {
    return space_.prefix();
  }

  /// Checks the size and the first bytes of the value against the key and its version.
  bool has_expected_value(const key_value& kv) const;

  /// Returns the number of acknowledged writes.
  std::uint64_t writes() const {
    return writes_.size();
  }

  /// Returns the revision of the write that was acknowledged last, or 0.
  std::int64_t last_revision() const {
    return writes_.empty() ? 0 : writes_.back().revision;
  }

  /// Returns the size of the keys and values that exist.
  std::uint64_t live_bytes() const {
    return unused_.size() * (space_.key(0).size() + text_.size());
  }

  /// Returns the result of the acknowledged writes up to and including `revision`.
  key_digest digest_at(std::int64_t revision) const;

private:
  struct object {
    std::uint64_t number = 0;
    std::int64_t version = 0, mod_revision = 0;
  };

  struct operation {
    verb kind = verb::create;
    object target;
  };

  struct write {
    std::int64_t revision, replaced_revision;
    bool deleted;
  };

  operation next_operation(std::uint64_t call);

  key_space space_;
  std::uint64_t objects_;
  object_text text_;
  std::vector<verb> cycle_;
  std::uint64_t next_number_ = 0;
  std::deque<object> unused_;
  std::map<std::uint64_t, operation> in_flight_; // by call
  std::deque<write> writes_;
  rpc_method method_ = rpc_method::kv_txn;
  decoder decoder_;
};

} // namespace troupe::bench
