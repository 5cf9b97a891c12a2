import java.lang.reflect.Member;
import java.lang.reflect.Modifier;
import java.util.Collections;
import java.util.jar.JarFile;
import java.util.stream.Stream;

/** Prints the public classes in some jars of the class path, with their methods and fields. */
class Names {
  public static void main(String[] jars) throws Exception {
    for (String path : jars) {
      try (var jar = new JarFile(path)) {
        for (var entry : Collections.list(jar.entries())) {
          if (entry.getName().matches("com/github/fastqueue/(?!shaded/)[\\w/$]+\\.class")) {
            String name = entry.getName().replace(".class", "").replace('/', '.');
            print(Class.forName(name, false, ClassLoader.getSystemClassLoader()));
          }
        }
      }
    }
  }

  static void print(Class<?> type) {
    for (Class<?> outer = type; outer != null; outer = outer.getEnclosingClass()) {
      if (!Modifier.isPublic(outer.getModifiers())) {
        return;
      }
    }
    System.out.println(type.getName());
    // What a class inherits from the JDK or from Spring depends on their versions.
    Stream.<Member>concat(Stream.of(type.getMethods()), Stream.of(type.getFields()))
        .filter(member -> member.getDeclaringClass().getName().startsWith("com.github.fastqueue."))
        .map(member -> type.getName() + "." + member.getName())
        .distinct()
        .sorted()
        .forEach(System.out::println);
  }
}
