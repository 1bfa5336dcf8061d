import io.grpc.*
import java.util.concurrent.TimeUnit
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.*
import parley.client.v1.*
import parley.client.v1.Messages.SendRequest
import parley.client.v1.Session.*
import parley.client.v1.Users.*

/** Signs in, sends a message and streams updates. Arguments: <host:port> <username> <password> [<to> <text>] */
suspend fun main(args: Array<String>) {
    val channel = Grpc.newChannelBuilder(args[0], InsecureChannelCredentials.create())
        .keepAliveTime(10, TimeUnit.SECONDS).keepAliveTimeout(3, TimeUnit.SECONDS).build()
    val auth = AuthServiceGrpcKt.AuthServiceCoroutineStub(channel).withWaitForReady()
    var tokens = auth.signUp(SignUpRequest.newBuilder().setUsername(args[1]).setPassword(args[2]).build()).tokens
    println("signed in as ${tokens.userId}")
    if (args.size > 4) {
        val signed = Metadata()
        signed.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer ${tokens.accessToken}")
        val send = SendRequest.newBuilder().setTo(args[3]).apply { bodyBuilder.messageBuilder.textBuilder.body = args[4] }
        println("sent with sequence ${MessagesServiceGrpcKt.MessagesServiceCoroutineStub(channel).send(send.build(), signed).sequence}")
    }
    val (resume, read) = Pair(Resume.newBuilder(), mutableMapOf<String, ConversationCursor>())
    while (true) { // Each iteration opens a connection and resumes where the previous one ended.
        val frames = Channel<ClientFrame>(Channel.UNLIMITED)
        val hello = Hello.newBuilder().setToken(tokens.accessToken).setResume(resume.clearCursors().addAllCursors(read.values))
        frames.send(ClientFrame.newBuilder().setId(1).setHello(hello).build())
        val live = SessionServiceGrpcKt.SessionServiceCoroutineStub(channel).withWaitForReady().connect(frames.consumeAsFlow())
        live.catch { System.err.println(it.message) }.collect { frame ->
            for (item in frame.rows.itemsList) {
                for (row in item.rowsList) println("${row.senderUserId}: ${row.body.message.text.body}")
                val cursor = ConversationCursor.newBuilder().setConversationId(item.conversationId)
                read[item.conversationId] = cursor.setEpoch(item.epoch).setSequence(item.head).build()
            }
            resume.syncToken = frame.caughtUp.syncToken.ifEmpty { frame.token.syncToken.ifEmpty { resume.syncToken } }
            if (frame.hasPing()) frames.send(ClientFrame.newBuilder().setPong(Pong.getDefaultInstance()).build())
        }
        delay(1000)
        tokens = auth.refresh(RefreshRequest.newBuilder().setRefreshToken(tokens.refreshToken).build()).tokens
    }
}
