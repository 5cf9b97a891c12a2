package com.github.fastqueue.spring;

import com.github.fastqueue.TestNode;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.context.annotation.Import;

/**
 * Gives the context of a {@code @SpringBootTest} a real {@link TestNode}, as a bean.
 *
 * <p>The client then ignores the address and the credential of the application. Each context has
 * its own node, so the listeners of a cached one take no jobs from other tests. To pass flags to
 * the node, declare the bean yourself instead.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@Import(TestNodeConfiguration.class)
public @interface AutoConfigureTestNode {}
