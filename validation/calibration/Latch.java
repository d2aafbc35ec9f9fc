// A contender for the measurements: it prints a line when Curator's LeaderLatch gains or loses the leadership.

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryForever;

// The arguments are the server, the path of the election, and the session timeout in seconds.
void main(String[] arguments) throws Exception {
    int timeoutMs = 1000 * Integer.parseInt(arguments[2]);
    CuratorFramework client =
            CuratorFrameworkFactory.newClient(arguments[0], timeoutMs, timeoutMs, new RetryForever(1000));
    client.start();
    LeaderLatch latch = new LeaderLatch(client, arguments[1]);
    latch.addListener(new LeaderLatchListener() {
        public void isLeader() {
            IO.println("leading");
        }

        public void notLeader() {
            IO.println("stopped");
        }
    });
    latch.start();
    Thread.currentThread().join();
}
