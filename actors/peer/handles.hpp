#pragma once

#include "actors/peer/hello_rules.hpp"
#include "actors/raft/handles.hpp"
#include "messages/membership.hpp"
#include "messages/peer.hpp"
#include "messages/rejoin.hpp"
#include "messages/type_ids.hpp"

#include <caf/message.hpp>
#include <caf/typed_actor.hpp>

/// The peer network of a member. For each pair of members there are two connections, one in each
/// direction, with everything that the one has to say to the other:
///
///   roles --raft--> peer_link ==TCP==> peer_session --raft--> member
///                    |     ^             |
///   member <-found,--+     +-hello, pong-+
///            lost
///
/// peer_manager has one link per other member and judges every hello, of both directions. Whoever
/// says hello and is none of those that this member knows of gets its answers back over its own
/// connection: it may have been added, and lead, while this member was away.
namespace troupe::peer {

/// What the network tells its member beside the peers' messages.
using network_listener = caf::typed_actor<caf::reacts_to<raft::peer_table>,
                                          caf::reacts_to<link_lost>, caf::reacts_to<link_found>>;

/// The end of a connection that was accepted, as the link sees it: nothing else of a member is to
/// be reached over the network.
using session_face = raft::peer_handle::extend<caf::reacts_to<hello_v1>, caf::reacts_to<ping_v1>,
                                               caf::reacts_to<features_v1>,
                                               // From whoever wants to join, and is nobody yet.
                                               caf::replies_to<describe_v1>::with<description_v1>>;

/// The end of a connection that was opened, as the session sees it.
using link_face = caf::typed_actor<caf::reacts_to<hello_v1>, caf::reacts_to<hello_refused_v1>,
                                   caf::reacts_to<pong_v1>, caf::reacts_to<features_v1>>;

/// From the manager to a session: a newer connection of that member has taken its place, or the
/// member was removed.
struct end_session {};

/// To a session, from its own member: for the other end, over the connection that the other end has
/// opened. Never leaves the process as it is.
struct say_back {
  /// One of those that `raft::peer_handle` takes.
  caf::message what;
};

using session_handle = caf::typed_actor<caf::reacts_to<end_session>, caf::reacts_to<say_back>>;

/// From a link or a session to the manager: may this one take part?
struct judge_hello {
  hello_v1 said;
  /// Who must be at the other end; 0: whoever says so.
  member_id expected;
  /// Null from a link.
  session_handle session;
  /// What the peer announced before its hello.
  features_v1 features;
};

struct hello_judged {
  hello_refusal refusal = hello_refusal::none;
  /// What this member says in turn.
  hello_v1 answer;
  features_v1 features;
  /// The encoded configuration in force. A link passes it on, so that a peer that has missed a
  /// change of this member's URLs can connect back.
  blob configuration = {};
};

/// From a session to the manager.
struct rejoin_query {
  rejoin_request_v1 request;
  /// False if it came in plaintext to a member that has peer TLS.
  bool trusted = false;
};

/// Subscribes the applier to the announcements of the connected peers.
struct follow_peer_features {
  caf::typed_actor<caf::reacts_to<peer_features>> listener;
};

/// From the node to the manager: ends it and all links.
struct end_peers {
  /// Of a link: only once its connection is lost.
  bool when_lost = false;
};

using peer_manager_actor =
  caf::typed_actor<caf::reacts_to<configuration_changed>,
                   // From the applier.
                   caf::reacts_to<members_applied>, caf::reacts_to<feature_status>,
                   caf::reacts_to<follow_peer_features>,
                   // From a session: its peer's announcement has changed.
                   caf::reacts_to<features_v1>, caf::replies_to<describe_v1>::with<description_v1>,
                   // From a session: the configuration in force at its peer.
                   caf::reacts_to<description_v1>, caf::replies_to<judge_hello>::with<hello_judged>,
                   caf::replies_to<rejoin_query>::with<rejoin_status_v1>,
                   // Start links that are missing: from itself, and
                   // once when there is all that a link needs.
                   caf::reacts_to<tick>, caf::reacts_to<end_peers>>;

} // namespace troupe::peer

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::rejoin_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::end_session)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::say_back)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::judge_hello)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::hello_judged)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::end_peers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer::follow_peer_features)
