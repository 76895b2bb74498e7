package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolFamily;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketOption;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.DatagramChannel;
import java.nio.channels.Pipe;
import java.nio.channels.SelectableChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.channels.spi.AbstractSelectableChannel;
import java.nio.channels.spi.AbstractSelectionKey;
import java.nio.channels.spi.AbstractSelector;
import java.nio.channels.spi.SelectorProvider;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Sockets and selectors in memory. Nothing here blocks, not even a channel in blocking mode. Each character of a text stands for one byte.
 * The callers' threads write only under the loop's mutex, and while the player waits for them.
 */
final class MemoryNetwork extends SelectorProvider {
    private final BiConsumer<Channel, InetAddress> onDial;
    /** The channels that are still being dialled. */
    private final List<Channel> dialling = new ArrayList<>();
    private final Set<SelectionKey> registered = new LinkedHashSet<>();
    private final Set<SelectionKey> selected = new LinkedHashSet<>();
    private Runnable openingDial;
    private volatile boolean isWoken;

    MemoryNetwork(BiConsumer<Channel, InetAddress> onDial) {
        this.onDial = onDial;
    }

    /** Runs the body of a dial's thread. It returns where it would block, and goes on from there when resumeDials runs it again. */
    void startDial(Runnable body) {
        openingDial = body;
        body.run();
    }

    void resumeDials() {
        dialling.removeIf(channel -> !channel.isOpen() || channel.isRegistered());
        for (Channel channel : dialling) {
            if (channel.hasNews) {
                channel.hasNews = false;
                channel.dial.run();
            }
        }
    }

    /** Selects the channels that can be read, and reports whether the loop's select would return now. */
    boolean select() {
        registered.removeIf(key -> !key.isValid());
        for (SelectionKey key : registered) {
            if (((Channel) key.channel()).isReadable()) {
                selected.add(key);
            }
        }
        boolean wasWoken = isWoken;
        isWoken = false;
        return wasWoken || !selected.isEmpty();
    }

    /** The client's end of a connection. */
    final class Channel extends SocketChannel {
        Consumer<String> onWrite;
        Runnable onClose = () -> { };
        boolean resetsOnClose;

        private final Runnable dial = openingDial;
        private final StringBuilder unread = new StringBuilder();
        private boolean isAccepted;
        private boolean isHungUp;
        private boolean hasNews;

        private Channel() {
            super(MemoryNetwork.this);
        }

        void accept() {
            isAccepted = true;
            hasNews = true;
        }

        void deliver(String text) {
            unread.append(text);
            hasNews = true;
        }

        /** Refuses the dial if it has not been accepted. */
        void hangUp() {
            isHungUp = true;
            hasNews = true;
        }

        private boolean isReadable() {
            return isHungUp || !unread.isEmpty();
        }

        private void requireOpen() throws IOException {
            if (!isOpen()) {
                throw new ClosedChannelException();
            }
        }

        @Override
        public boolean connect(SocketAddress remote) throws IOException {
            requireOpen();
            dialling.add(this);
            onDial.accept(this, ((InetSocketAddress) remote).getAddress());
            return false;
        }

        @Override
        public boolean finishConnect() throws IOException {
            if (isHungUp && !isAccepted) {
                throw new ConnectException("Connection refused");
            }
            return isAccepted;
        }

        @Override
        public boolean isConnected() {
            return isAccepted && isOpen();
        }

        @Override
        public int read(ByteBuffer in) throws IOException {
            requireOpen();
            int count = Math.min(unread.length(), in.remaining());
            in.put(unread.substring(0, count).getBytes(ISO_8859_1));
            unread.delete(0, count);
            return count == 0 && isHungUp ? -1 : count;
        }

        @Override
        public int write(ByteBuffer out) throws IOException {
            requireOpen();
            String text = ISO_8859_1.decode(out).toString();
            onWrite.accept(text);
            return text.length();
        }

        @Override
        public <T> SocketChannel setOption(SocketOption<T> name, T value) {
            resetsOnClose |= name == StandardSocketOptions.SO_LINGER && value.equals(0);
            return this;
        }

        @Override
        protected void implCloseSelectableChannel() {
            onClose.run();
        }

        @Override
        protected void implConfigureBlocking(boolean block) {
        }

        @Override
        public long read(ByteBuffer[] in, int offset, int length) {
            throw unused();
        }

        @Override
        public long write(ByteBuffer[] out, int offset, int length) {
            throw unused();
        }

        @Override
        public SocketChannel bind(SocketAddress local) {
            throw unused();
        }

        @Override
        public <T> T getOption(SocketOption<T> name) {
            throw unused();
        }

        @Override
        public Set<SocketOption<?>> supportedOptions() {
            throw unused();
        }

        @Override
        public SocketChannel shutdownInput() {
            throw unused();
        }

        @Override
        public SocketChannel shutdownOutput() {
            throw unused();
        }

        @Override
        public Socket socket() {
            throw unused();
        }

        @Override
        public boolean isConnectionPending() {
            throw unused();
        }

        @Override
        public SocketAddress getRemoteAddress() {
            throw unused();
        }

        @Override
        public SocketAddress getLocalAddress() {
            throw unused();
        }
    }

    private final class MemorySelector extends AbstractSelector {
        MemorySelector() {
            super(MemoryNetwork.this);
        }

        @Override
        protected SelectionKey register(AbstractSelectableChannel channel, int ops, Object attachment) {
            SelectionKey key = new AbstractSelectionKey() {
                @Override
                public SelectableChannel channel() {
                    return channel;
                }

                @Override
                public Selector selector() {
                    return MemorySelector.this;
                }

                @Override
                public int interestOps() {
                    return OP_READ;
                }

                @Override
                public SelectionKey interestOps(int wanted) {
                    return this;
                }

                @Override
                public int readyOps() {
                    return OP_READ;
                }
            };
            key.attach(attachment);
            registered.add(key);
            return key;
        }

        @Override
        public Set<SelectionKey> selectedKeys() {
            return selected;
        }

        @Override
        public int selectNow(Consumer<SelectionKey> action) {
            selected.removeIf(key -> !key.isValid());
            return 0;
        }

        @Override
        public Selector wakeup() {
            isWoken = true;
            return this;
        }

        @Override
        public Set<SelectionKey> keys() {
            throw unused();
        }

        @Override
        public int selectNow() {
            throw unused();
        }

        @Override
        public int select() {
            throw unused();
        }

        @Override
        public int select(long timeout) {
            throw unused();
        }

        @Override
        protected void implCloseSelector() {
            throw unused();
        }
    }

    @Override
    public SocketChannel openSocketChannel() {
        return new Channel();
    }

    @Override
    public AbstractSelector openSelector() {
        return new MemorySelector();
    }

    @Override
    public DatagramChannel openDatagramChannel() {
        throw unused();
    }

    @Override
    public DatagramChannel openDatagramChannel(ProtocolFamily family) {
        throw unused();
    }

    @Override
    public Pipe openPipe() {
        throw unused();
    }

    @Override
    public ServerSocketChannel openServerSocketChannel() {
        throw unused();
    }

    private static UnsupportedOperationException unused() {
        return new UnsupportedOperationException("the client has not needed this so far");
    }
}
