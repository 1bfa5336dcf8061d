import io.grpc.*;
import io.grpc.stub.MetadataUtils;
import java.util.HashMap;
import java.util.concurrent.TimeUnit;
import parley.client.v1.*;
import parley.client.v1.Messages.SendRequest;
import parley.client.v1.Session.*;
import parley.client.v1.Users.*;

/** Signs in, sends a message and streams updates. Arguments: <host:port> <username> <password> [<to> <text>] */
public class Chat {
  public static void main(String[] args) throws Exception {
    var channel = Grpc.newChannelBuilder(args[0], InsecureChannelCredentials.create())
        .keepAliveTime(10, TimeUnit.SECONDS).keepAliveTimeout(3, TimeUnit.SECONDS).build();
    var auth = AuthServiceGrpc.newBlockingStub(channel).withWaitForReady();
    var tokens = auth.signUp(SignUpRequest.newBuilder().setUsername(args[1]).setPassword(args[2]).build()).getTokens();
    IO.println("signed in as " + tokens.getUserId());
    if (args.length > 4) {
      var signed = new Metadata();
      signed.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + tokens.getAccessToken());
      var send = SendRequest.newBuilder().setTo(args[3]);
      send.getBodyBuilder().getMessageBuilder().getTextBuilder().setBody(args[4]);
      var messages = MessagesServiceGrpc.newBlockingStub(channel).withInterceptors(MetadataUtils.newAttachHeadersInterceptor(signed));
      IO.println("sent with sequence " + messages.send(send.build()).getSequence());
    }
    var resume = Resume.newBuilder();
    var read = new HashMap<String, ConversationCursor>();
    for (;; Thread.sleep(1000)) { // Each iteration opens a connection and resumes where the previous one ended.
      var live = SessionServiceGrpc.newBlockingV2Stub(channel).withWaitForReady().connect();
      var hello = Hello.newBuilder().setToken(tokens.getAccessToken()).setResume(resume.clearCursors().addAllCursors(read.values()));
      live.write(ClientFrame.newBuilder().setId(1).setHello(hello).build());
      try {
        for (var frame = live.read(); frame != null; frame = live.read()) {
          for (var item : frame.getRows().getItemsList()) {
            for (var row : item.getRowsList()) IO.println(row.getSenderUserId() + ": " + row.getBody().getMessage().getText().getBody());
            var cursor = ConversationCursor.newBuilder().setConversationId(item.getConversationId());
            read.put(item.getConversationId(), cursor.setEpoch(item.getEpoch()).setSequence(item.getHead()).build());
          }
          var token = frame.getCaughtUp().getSyncToken() + frame.getToken().getSyncToken();
          if (!token.isEmpty()) resume.setSyncToken(token);
          if (frame.hasPing()) live.write(ClientFrame.newBuilder().setPong(Pong.getDefaultInstance()).build());
        }
      } catch (StatusException broken) {
        System.err.println(broken.getMessage());
      }
      tokens = auth.refresh(RefreshRequest.newBuilder().setRefreshToken(tokens.getRefreshToken()).build()).getTokens();
    }
  }
}
