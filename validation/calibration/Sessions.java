// Plain ZooKeeper clients for the measurements. It prints a line when one connects, or finds its session expired.

import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

// The arguments are the servers, the session timeout in seconds, and the number of clients.
void main(String[] arguments) throws Exception {
    int timeoutMs = 1000 * Integer.parseInt(arguments[1]);
    for (int number = 0; number < Integer.parseInt(arguments[2]); number++) {
        int client = number;
        new ZooKeeper(arguments[0], timeoutMs, event -> {
            if (event.getState() == KeeperState.SyncConnected || event.getState() == KeeperState.Expired) {
                IO.println(client + " " + event.getState());
            }
        });
    }
    Thread.currentThread().join();
}
