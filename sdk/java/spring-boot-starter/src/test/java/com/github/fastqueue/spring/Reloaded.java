package com.github.fastqueue.spring;

import org.springframework.core.OverridingClassLoader;

/** A listener that a test loads with a class loader of its own. */
class Reloaded {
  record Note(String text) {}

  @FastQueueListener(queue = "${q}")
  boolean hasOwnLoader(Note note) {
    ClassLoader loader = Thread.currentThread().getContextClassLoader();
    return loader instanceof OverridingClassLoader
        && loader.equals(note.getClass().getClassLoader());
  }
}
