#pragma once

#include "actors/admission/fairness/flow_id.hpp"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <list>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe {

/// One level of a `fair_queue`: start-time fair queueing (Goyal et al., 1996) among members that
/// exist only while their backlog is not 0.
template <class Member>
class fair_level {
public:
  /// The member that has had the least work done. @pre there is one.
  std::uint64_t next() const {
    return turns_.begin()->second;
  }

  /// The member with the largest backlog. @pre there is one.
  std::uint64_t heaviest() const {
    return backlogs_.rbegin()->second;
  }

  Member& at(std::uint64_t id) {
    return members_.at(id).member;
  }

  bool contains(std::uint64_t id) const {
    return members_.contains(id);
  }

  std::vector<std::uint64_t> ids() const {
    std::vector<std::uint64_t> result;
    result.reserve(turns_.size());
    for (const auto& each : turns_)
      result.push_back(each.second);
    return result;
  }

  /// Adds to a member's backlog, and creates the member if necessary.
  Member& grow(std::uint64_t id, std::size_t size) {
    auto& found = members_[id];
    if (found.backlog == 0)
      found.turn = turns_.emplace(turn_key{virtual_time_, false, ++sequence_}, id).first;
    backlogs_.erase({found.backlog, id});
    backlogs_.emplace(found.backlog += size, id);
    return found.member;
  }

  void shrink(std::uint64_t id, std::size_t size) {
    auto& found = members_.at(id);
    backlogs_.erase({found.backlog, id});
    found.backlog -= size;
    if (found.backlog > 0) {
      backlogs_.emplace(found.backlog, id);
      return;
    }
    // The member may return at once, and must not lose its last charge that way.
    virtual_time_ = std::get<0>(found.turn->first);
    turns_.erase(found.turn);
    members_.erase(id);
  }

  /// Counts work done for `next()`.
  void charge(std::uint64_t work) {
    auto node = turns_.extract(turns_.begin());
    auto& served = members_.at(node.mapped());
    virtual_time_ = std::get<0>(node.key());
    node.key() = {virtual_time_ + work, true, ++sequence_};
    served.turn = turns_.insert(std::move(node)).position;
  }

private:
  /// The virtual start time, whether the member has been served, and a sequence number.
  using turn_key = std::tuple<std::uint64_t, bool, std::uint64_t>;
  using turn_map = std::map<turn_key, std::uint64_t>;

  struct slot {
    Member member;
    std::size_t backlog = 0;
    turn_map::iterator turn;
  };

  std::map<std::uint64_t, slot> members_;
  turn_map turns_;
  std::set<std::pair<std::size_t, std::uint64_t>> backlogs_;
  /// The start time of a new member.
  std::uint64_t virtual_time_ = 0;
  std::uint64_t sequence_ = 0;
};

/// A queue that shares work equally among clients, and a client's part among its connections. The
/// items of one connection keep their order. The owner bounds it with `pop_heaviest`.
template <class T>
class fair_queue {
public:
  bool empty() const {
    return size_ == 0;
  }

  std::size_t size() const {
    return size_;
  }

  /// The sum of the items' weights.
  std::size_t weight() const {
    return weight_;
  }

  /// @param weight the item's part of its flow's backlog; not 0.
  void push(flow_id flow, T item, std::size_t weight) {
    auto& items = clients_.grow(flow.client, weight).grow(flow.connection, weight);
    items.emplace_back(std::move(item), weight);
    ++size_;
    weight_ += weight;
  }

  /// The item whose turn it is. This and the next four require that the queue is not empty.
  T& front() {
    return items_of(next()).front().first;
  }

  /// Counts work done for `front()`, which stays queued.
  void charge(std::uint64_t work) {
    clients_.at(clients_.next()).charge(work);
    charge_client(work);
  }

  /// The same, but `front()` remains the next item of its client.
  void charge_client(std::uint64_t work) {
    clients_.charge(work);
  }

  /// Counts work done for `front()`, and removes it.
  T pop(std::uint64_t work) {
    const auto flow = next();
    charge(work);
    return take(flow, items_of(flow).begin());
  }

  /// Removes the newest item of the heaviest connection of the heaviest client.
  T pop_heaviest() {
    const flow_id flow{clients_.heaviest(), clients_.at(clients_.heaviest()).heaviest()};
    return take(flow, std::prev(items_of(flow).end()));
  }

  /// Moves the matching items of one flow to `taken`.
  template <class Predicate>
  void take_if(flow_id flow, const Predicate& matches, std::vector<T>& taken) {
    if (!clients_.contains(flow.client) || !clients_.at(flow.client).contains(flow.connection))
      return;
    // The list is destroyed with its last item, so its end cannot be compared with.
    auto position = items_of(flow).begin();
    for (auto left = items_of(flow).size(); left > 0; --left)
      if (const auto item = position++; matches(item->first))
        taken.push_back(take(flow, item));
  }

  template <class Predicate>
  std::vector<T> take_if(const Predicate& matches) {
    std::vector<T> taken;
    for (const auto client : clients_.ids())
      for (const auto connection : clients_.at(client).ids())
        take_if({client, connection}, matches, taken);
    return taken;
  }

private:
  using item_list = std::list<std::pair<T, std::size_t>>;

  flow_id next() {
    return {clients_.next(), clients_.at(clients_.next()).next()};
  }

  item_list& items_of(flow_id flow) {
    return clients_.at(flow.client).at(flow.connection);
  }

  T take(flow_id flow, typename item_list::iterator position) {
    auto item = std::move(position->first);
    const auto weight = position->second;
    items_of(flow).erase(position);
    clients_.at(flow.client).shrink(flow.connection, weight);
    clients_.shrink(flow.client, weight);
    --size_;
    weight_ -= weight;
    return item;
  }

  fair_level<fair_level<item_list>> clients_;
  std::size_t size_ = 0;
  std::size_t weight_ = 0;
};

} // namespace troupe
