namespace GaleLb.Api;

/// <summary>A traced packet.</summary>
public sealed record PacketDocument
{
    public DateTimeOffset Time { get; set; }

    /// <summary>public: sent by a client. private: sent by a node.</summary>
    [OneOf("public", "private")]
    public string Side { get; set; } = "";

    /// <summary>The interface on which the packet arrived.</summary>
    public string? Interface { get; set; }
    public string Protocol { get; set; } = "";

    /// <summary>The packet's source when it arrived, as IP:PORT. The port is 0 if the protocol has none.</summary>
    public string Source { get; set; } = "";

    /// <summary>The packet's destination when it arrived, as IP:PORT.</summary>
    public string Destination { get; set; } = "";

    /// <summary>
    /// The source with which the packet was forwarded; for an encapsulated packet, that of the outer header. Null if it was not forwarded.
    /// </summary>
    public string? SentSource { get; set; }

    /// <summary>The destination with which the packet was forwarded, like sent_source.</summary>
    public string? SentDestination { get; set; }

    /// <summary>The length of the IP packet that arrived, in bytes.</summary>
    public uint Length { get; set; }

    /// <summary>The TCP flags, such as S, SA or FA; null for other protocols.</summary>
    public string? TcpFlags { get; set; }

    /// <summary>"redirect", "transmit", "pass" or "drop".</summary>
    [OneOf("redirect", "transmit", "pass", "drop")]
    public string Verdict { get; set; } = "";

    /// <summary>The reason of the verdict, named as in the metrics.</summary>
    public string Reason { get; set; } = "";

    /// <summary>What was also sent to the packet's sender, such as reset_sent.</summary>
    public string? Answer { get; set; }
    public string? Service { get; set; }
    public string? Node { get; set; }
}

/// <summary>The last message of a trace.</summary>
public sealed record TraceEndDocument
{
    public int Packets { get; set; }

    /// <summary>Packets that are missing from the trace, because they came too fast.</summary>
    public ulong Lost { get; set; }
}
