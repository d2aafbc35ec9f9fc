// A contender that uses Curator's LeaderLatch, and runs the application that store.py describes.
//
//     java Contender ELECTION ZOOKEEPER_SERVERS STORE_ADDRESS
//
// It prints a line when it gains or loses the leadership, in the format of lease_contender.py.

import module java.base;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.ExponentialBackoffRetry;

public class Contender implements LeaderLatchListener {
    static final int STORE_PORT = 7000;
    static final int APPLICATION_PORT = 7001;
    static final int SESSION_TIMEOUT_MS = 4000;
    static final int WORK_MS = 100;
    static final int SEQUENCE_DIGITS = 10;

    final LeaderLatch latch;
    final Socket store;
    final ScheduledExecutorService timer = Executors.newScheduledThreadPool(1);
    // The client that waits for each request in progress, by the request's serial number.
    final Map<String, Socket> waiting = new ConcurrentHashMap<>();
    volatile long token;

    Contender(LeaderLatch latch, Socket store) {
        this.latch = latch;
        this.store = store;
    }

    public static void main(String[] arguments) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.newClient(
                arguments[1], SESSION_TIMEOUT_MS, SESSION_TIMEOUT_MS, new ExponentialBackoffRetry(1000, 3));
        LeaderLatch latch = new LeaderLatch(curator, "/" + arguments[0]);
        Contender contender = new Contender(latch, new Socket(arguments[2], STORE_PORT));
        readLines(contender.store, contender::onStoreReply);
        ServerSocket server = new ServerSocket(APPLICATION_PORT);

        curator.start();
        curator.blockUntilConnected();
        latch.addListener(contender);
        latch.start();
        report("joined");
        while (true) {
            Socket client = server.accept();
            readLines(client, serial -> contender.onRequest(client, serial));
        }
    }

    @Override
    public void isLeader() {
        // The fencing token is the sequence number of our znode.
        String path = latch.getOurPath();
        token = Long.parseLong(path.substring(path.length() - SEQUENCE_DIGITS));
        report("leading");
    }

    @Override
    public void notLeader() {
        report("following");
    }

    void onRequest(Socket client, String serial) {
        if (!latch.hasLeadership()) {
            send(client, serial + " refused");
            return;
        }
        boolean isNew = waiting.put(serial, client) == null;
        if (isNew) {
            send(store, serial + " read " + token);
        }
    }

    void onStoreReply(String line) {
        String[] words = line.split(" ");
        String serial = words[0];
        String outcome = words[1];
        if (outcome.equals("missing")) {
            timer.schedule(() -> send(store, serial + " write " + words[2]), WORK_MS, TimeUnit.MILLISECONDS);
        } else {
            send(waiting.remove(serial), serial + " " + outcome);
        }
    }

    static void report(String state) {
        IO.println(System.currentTimeMillis() / 1000.0 + " " + state);
    }

    // Passes each line from the socket to the handler, in a new thread.
    static void readLines(Socket socket, Consumer<String> handler) throws IOException {
        socket.setTcpNoDelay(true);
        BufferedReader reader = new BufferedReader(new InputStreamReader(socket.getInputStream()));
        new Thread(() -> reader.lines().forEach(handler)).start();
    }

    static void send(Socket socket, String line) {
        try {
            socket.getOutputStream().write((line + "\n").getBytes());
        } catch (IOException error) {
            error.printStackTrace();
        }
    }
}
