#pragma once

#include "actors/admission/output_budget.hpp"
#include "messages/answer_bundle.hpp"
#include "messages/blob.hpp"
#include "messages/http.hpp"

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe {

/// Messages of one stream on their way to the client, each behind its gRPC prefix. Messages are
/// shared, not copied, until their bytes leave.
class unsent_messages {
public:
  /// One message: the bytes of `head`, then those of `tail`. `charge` ends with its last byte.
  void push(blob head, blob tail, output_charge charge = {});

  /// Messages that have their prefixes.
  void push_bundle(blob bundle, output_charge charge = {});

  /// An HTTP body that is generated as it leaves.
  void push_generated(std::shared_ptr<body_generator> generator, output_charge charge);

  /// Bytes left, prefixes included.
  std::size_t bytes() const {
    return bytes_;
  }

  /// True if no message was added since the last one left.
  bool empty() const {
    return bytes_ == 0;
  }

  /// Appends the next `length` bytes to `to`; there must be as many.
  void move_to(std::vector<char>& to, std::size_t length);

  void clear();

  template <class Visit>
  void for_each_charge(const Visit& visit) const {
    for (auto i = first_; i < pieces_.size(); ++i)
      visit(pieces_[i].charge);
  }

private:
  struct piece {
    blob head;
    blob tail;
    /// With the prefix of the message; a bundle gets none.
    std::size_t size = 0;
    output_charge charge;
    /// If set, `head` and `tail` are empty.
    std::shared_ptr<body_generator> generator;

    /// The rest of the part that holds byte `at`.
    std::string_view from(std::size_t at, std::string_view prefix) const;
  };

  void add(piece&& added);
  /// Appends up to `length` bytes of the first piece, and returns how many.
  std::size_t move_part_to(std::vector<char>& to, std::size_t length) const;

  /// The first `first_` of them are done.
  std::vector<piece> pieces_;
  std::size_t first_ = 0;
  /// Bytes of the first piece that have left, its prefix included.
  std::size_t offset_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace troupe
