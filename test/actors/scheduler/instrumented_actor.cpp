#include "test/actors/scheduler/instrumented_actor.hpp"

#ifdef __SANITIZE_THREAD__

// These replace the library's functions, so that the sanitizer sees the reference counts that order
// an actor's destruction after its last use.
namespace caf {

void intrusive_ptr_release_weak(actor_control_block* block) {
  if (--block->weak_refs == 0)
    block->block_dtor(block);
}

void intrusive_ptr_release(actor_control_block* block) {
  if (--block->strong_refs > 0)
    return;
  block->data_dtor(block->get());
  intrusive_ptr_release_weak(block);
}

} // namespace caf

#endif
