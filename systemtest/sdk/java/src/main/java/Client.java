import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.*;

/** Uses every SQS action with the AWS SDK for Java, version 2. The SDK checks the MD5 sums of bodies and attributes. */
public class Client {
  static final String PREFIX = System.getenv("QUEUE_PREFIX");
  static final SqsClient SQS = SqsClient.builder()
      .endpointOverride(URI.create(System.getenv("SQS_ENDPOINT")))
      .region(Region.of(System.getenv("AWS_REGION")))
      .overrideConfiguration(c -> c.retryStrategy(AwsRetryStrategy.standardRetryStrategy().toBuilder().maxAttempts(10).build()))
      .build();

  static void check(Object got, Object want) {
    if (!got.equals(want)) throw new AssertionError("got " + got + ", want " + want);
  }

  public static void main(String[] args) throws Exception {
    String url = queues();
    messages(url);
    deadLetters(url);
    leaderDies();
    SQS.deleteQueue(r -> r.queueUrl(url));
    System.out.println("    AWS SDK for Java v2 passed");
  }

  static String queues() {
    String url = SQS.createQueue(r -> r.queueName(PREFIX + "-jobs").attributes(Map.of(QueueAttributeName.VISIBILITY_TIMEOUT, "40"))).queueUrl();
    check(SQS.getQueueUrl(r -> r.queueName(PREFIX + "-jobs")).queueUrl(), url);
    try {
      SQS.getQueueUrl(r -> r.queueName("missing"));
      throw new AssertionError("a missing queue gives no error");
    } catch (QueueDoesNotExistException expected) {
      check(expected.statusCode(), 400);
    }
    check(SQS.listQueues(r -> r.queueNamePrefix(PREFIX + "-j")).queueUrls(), List.of(url));
    SQS.setQueueAttributes(r -> r.queueUrl(url).attributes(Map.of(QueueAttributeName.VISIBILITY_TIMEOUT, "50")));
    check(SQS.getQueueAttributes(r -> r.queueUrl(url).attributeNames(QueueAttributeName.ALL)).attributes().get(QueueAttributeName.VISIBILITY_TIMEOUT), "50");
    SQS.tagQueue(r -> r.queueUrl(url).tags(Map.of("a", "1", "b", "2")));
    SQS.untagQueue(r -> r.queueUrl(url).tagKeys("a"));
    check(SQS.listQueueTags(r -> r.queueUrl(url)).tags(), Map.of("b", "2"));
    SQS.addPermission(r -> r.queueUrl(url).label("send").awsAccountIds("123456789012").actions("SendMessage"));
    SQS.removePermission(r -> r.queueUrl(url).label("send"));
    return url;
  }

  static List<Message> receive(String url, int most) {
    return SQS.receiveMessage(r -> r.queueUrl(url).maxNumberOfMessages(most).waitTimeSeconds(20)
        .messageAttributeNames("All").messageSystemAttributeNames(MessageSystemAttributeName.ALL)).messages();
  }

  static void messages(String url) {
    var attributes = Map.of(
        "text", MessageAttributeValue.builder().dataType("String").stringValue("é").build(),
        "bytes", MessageAttributeValue.builder().dataType("Binary").binaryValue(SdkBytes.fromByteArray(new byte[] {0, -1})).build());
    var sent = SQS.sendMessage(r -> r.queueUrl(url).messageBody("é <&>").messageAttributes(attributes));
    Message got = receive(url, 1).get(0);
    check(got.messageId(), sent.messageId());
    check(got.messageAttributes(), attributes);
    SQS.changeMessageVisibility(r -> r.queueUrl(url).receiptHandle(got.receiptHandle()).visibilityTimeout(60));
    SQS.deleteMessage(r -> r.queueUrl(url).receiptHandle(got.receiptHandle()));

    SQS.sendMessageBatch(r -> r.queueUrl(url).entries(IntStream.range(0, 10)
        .mapToObj(n -> SendMessageBatchRequestEntry.builder().id("" + n).messageBody("job").build()).toList()));
    List<Message> all = receive(url, 10);
    check(SQS.changeMessageVisibilityBatch(r -> r.queueUrl(url).entries(IntStream.range(0, 10)
        .mapToObj(n -> ChangeMessageVisibilityBatchRequestEntry.builder().id("" + n).receiptHandle(all.get(n).receiptHandle()).visibilityTimeout(60).build())
        .toList())).successful().size(), 10);
    check(SQS.deleteMessageBatch(r -> r.queueUrl(url).entries(IntStream.range(0, 10)
        .mapToObj(n -> DeleteMessageBatchRequestEntry.builder().id("" + n).receiptHandle(all.get(n).receiptHandle()).build())
        .toList())).successful().size(), 10);
    SQS.purgeQueue(r -> r.queueUrl(url));
  }

  static void deadLetters(String url) {
    String dead = SQS.createQueue(r -> r.queueName(PREFIX + "-dead")).queueUrl();
    String arn = SQS.getQueueAttributes(r -> r.queueUrl(dead).attributeNames(QueueAttributeName.QUEUE_ARN)).attributes().get(QueueAttributeName.QUEUE_ARN);
    String policy = "{\"deadLetterTargetArn\":\"" + arn + "\",\"maxReceiveCount\":1}";
    SQS.setQueueAttributes(r -> r.queueUrl(url).attributes(Map.of(QueueAttributeName.REDRIVE_POLICY, policy)));
    check(SQS.listDeadLetterSourceQueues(r -> r.queueUrl(dead)).queueUrls(), List.of(url));
    String id = SQS.sendMessage(r -> r.queueUrl(url).messageBody("poison")).messageId();
    String handle = receive(url, 1).get(0).receiptHandle();
    SQS.changeMessageVisibility(r -> r.queueUrl(url).receiptHandle(handle).visibilityTimeout(0));
    String task = SQS.startMessageMoveTask(r -> r.sourceArn(arn)).taskHandle();
    check(receive(url, 1).get(0).messageId(), id);
    check(SQS.listMessageMoveTasks(r -> r.sourceArn(arn)).results().size(), 1);
    SQS.cancelMessageMoveTask(r -> r.taskHandle(task));
    SQS.deleteQueue(r -> r.queueUrl(dead));
  }

  /** Sends to a FIFO queue while the leader dies. The SDK retries, and no message is lost, doubled or out of order. */
  static void leaderDies() throws Exception {
    String url = SQS.createQueue(r -> r.queueName(PREFIX + ".fifo").attributes(Map.of(QueueAttributeName.FIFO_QUEUE, "true"))).queueUrl();
    for (int n = 0; n < 300; n++) {
      if (n == 100) Files.createFile(Path.of(System.getenv("KILL_LEADER")));
      String text = "" + n;
      SQS.sendMessage(r -> r.queueUrl(url).messageBody(text).messageGroupId("g").messageDeduplicationId(text));
    }
    for (int n = 0; n < 300;) {
      for (Message m : receive(url, 10)) {
        check(m.body(), "" + n++);
        SQS.deleteMessage(r -> r.queueUrl(url).receiptHandle(m.receiptHandle()));
      }
    }
    SQS.deleteQueue(r -> r.queueUrl(url));
  }
}
