using System.Net.Sockets;

namespace GaleLb.Rpc.Security;

/// <summary>The weaker calls that a replica still takes and makes while its cluster gets TLS or another key. Thread-safe.</summary>
/// <param name="acceptsPlain">Whether the operator has asked for calls without TLS.</param>
/// <param name="former">The identity of the key that is being replaced; null for none.</param>
public sealed class TlsChange(bool acceptsPlain, TlsIdentity? former)
{
    private readonly List<(Socket Socket, TlsIdentity? Tls)> _dialled = [];

    public bool MayEverBePlain { get; } = acceptsPlain;

    /// <summary>Whether calls without TLS are taken if the cluster allows them.</summary>
    public bool WantsPlain { get; private set; } = acceptsPlain;

    /// <summary>The identity that is <see cref="Former"/> if the cluster allows it.</summary>
    public TlsIdentity? WantedFormer { get; private set; } = former;

    public bool AcceptsPlain { get; private set; }

    public TlsIdentity? Former { get; private set; }

    /// <summary>What a client tries after its own identity, in order. Null stands for no TLS.</summary>
    public IEnumerable<TlsIdentity?> Fallbacks
    {
        get
        {
            if (Former is { } tls)
                yield return tls;
            if (AcceptsPlain)
                yield return null;
        }
    }

    /// <summary>Says what the cluster allows, which is nothing at first. Ends the other connections that this process has made.</summary>
    public void Allow(bool plain, bool formerKey)
    {
        lock (_dialled)
        {
            (AcceptsPlain, Former) = (WantsPlain && plain, formerKey ? WantedFormer : null);
            foreach ((Socket socket, _) in _dialled.Where(one => !Fallbacks.Contains(one.Tls)))
                socket.Dispose();
            _dialled.RemoveAll(one => one.Socket.SafeHandle.IsClosed);
        }
    }

    /// <summary>Says what the operator still asks for. Anything else is given up for good, unless it is in effect.</summary>
    public void Keep(bool plain, bool formerKey)
    {
        lock (_dialled)
            (WantsPlain, WantedFormer) = (plain ? WantsPlain : AcceptsPlain, formerKey ? WantedFormer : Former);
    }

    /// <summary>Notes a connection with one of the <see cref="Fallbacks"/>.</summary>
    internal void Dialled(Socket socket, TlsIdentity? tls)
    {
        lock (_dialled)
            _dialled.Add((socket, tls));
    }
}
