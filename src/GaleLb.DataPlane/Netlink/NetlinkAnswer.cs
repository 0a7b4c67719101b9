using System.Buffers.Binary;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Netlink;

/// <summary>Collects the parts of the response to one request. Pure.</summary>
internal sealed class NetlinkAnswer(uint sequence)
{
    /// <summary>How often a dump is attempted before it fails.</summary>
    public const int AttemptsMax = 10;

    private const ushort Multipart = 0x2; // NLM_F_MULTI
    private const ushort Interrupted = 0x10; // NLM_F_DUMP_INTR
    private readonly List<byte[]> _parts = [];

    /// <summary>The last message has arrived.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The listed objects changed during the dump: entries may be missing or listed twice.</summary>
    public bool IsInterrupted { get; private set; }

    /// <summary>The errno at the end of the response; 0 if there is none.</summary>
    public int Error { get; private set; }

    /// <summary>
    /// Repeats a request until the response is consistent, then passes each message to <paramref name="receive"/>. Incomplete responses are
    /// not passed on.
    /// </summary>
    /// <param name="ask">Sends the request and returns the complete response.</param>
    /// <exception cref="BpfException">The kernel returned an errno, or every attempt was interrupted (EINTR).</exception>
    public static void Read(Func<NetlinkAnswer> ask, NetlinkSocket.Receiver receive, string what)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            NetlinkAnswer answer = ask();
            if (answer.Error != 0)
                throw BpfException.Create(what, answer.Error);
            if (answer.IsInterrupted)
                continue;
            answer.Deliver(receive);
            return;
        }

        throw new BpfException($"{what}: the list changed during each of {AttemptsMax} attempts to read it", Errno.EINTR);
    }

    /// <summary>Adds the result of one receive call. Ignores responses to earlier requests.</summary>
    public void Add(ReadOnlySpan<byte> received)
    {
        ReadOnlySpan<byte> rest = received;
        bool hasData = false;
        while (!IsComplete && NetlinkMessage.TryRead(ref rest, out NetlinkMessage message))
        {
            if (message.Sequence != sequence)
                continue;
            IsInterrupted |= (message.Flags & Interrupted) != 0;
            if (message.Type is NetlinkType.Done or NetlinkType.Error)
            {
                Error = ErrorOf(message);
                IsComplete = true;
            }
            else
            {
                hasData = true;
                IsComplete = (message.Flags & Multipart) == 0;
            }
        }

        if (hasData)
            _parts.Add(received.ToArray());
    }

    /// <summary>Returns the errno of the last message of a response; 0 if there is none.</summary>
    internal static int ErrorOf(in NetlinkMessage message) =>
        // The payload begins with a negative errno or 0. Old kernels end some dumps without it.
        message.Payload.Length >= sizeof(int) ? -Math.Min(0, BinaryPrimitives.ReadInt32LittleEndian(message.Payload)) : 0;

    private void Deliver(NetlinkSocket.Receiver receive)
    {
        foreach (byte[] part in _parts)
        {
            ReadOnlySpan<byte> rest = part;
            while (NetlinkMessage.TryRead(ref rest, out NetlinkMessage message))
            {
                if (message.Sequence == sequence && message.Type is not (NetlinkType.Done or NetlinkType.Error))
                    receive(in message);
            }
        }
    }
}
