namespace GaleLb.DataPlane.Pins;

/// <summary>The network namespace of this thread.</summary>
public static class ThisNamespace
{
    /// <summary>Reads the number of the namespace, which the kernel shows as net:[4026531840].</summary>
    public static uint ReadNumber()
    {
        const string Path = "/proc/thread-self/ns/net";
        string name = new FileInfo(Path).LinkTarget ?? throw new DataPlaneException($"{Path} cannot be read");
        return uint.Parse(name.AsSpan()[(name.IndexOf('[') + 1)..^1]);
    }
}
