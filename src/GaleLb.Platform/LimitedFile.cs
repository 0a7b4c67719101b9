namespace GaleLb.Platform;

/// <summary>Reads files that users name. By mistake, such a name can be that of a huge file, or of a device that never ends.</summary>
public static class LimitedFile
{
    /// <summary>Far more than any file with tokens, certificates or credentials has.</summary>
    private const int TextBytesMax = 16 << 20;

    /// <summary>Returns the content; null if it is longer than <paramref name="bytesMax"/>.</summary>
    public static byte[]? TryRead(string path, int bytesMax)
    {
        using FileStream file = File.OpenRead(path);
        return TryRead(file, bytesMax);
    }

    /// <inheritdoc cref="TryRead(string, int)"/>
    public static byte[]? TryRead(Stream file, int bytesMax)
    {
        if (file.CanSeek && file.Length > bytesMax)
            return null;

        // Pipes and devices do not tell their length.
        using MemoryStream content = new();
        Span<byte> part = stackalloc byte[16 << 10];
        for (int length; (length = file.Read(part)) > 0;)
        {
            if (content.Length + length > bytesMax)
                return null;
            content.Write(part[..length]);
        }

        return content.ToArray();
    }

    /// <summary>Reads a file like <see cref="File.ReadAllText(string)"/>.</summary>
    /// <exception cref="IOException">The file cannot be read, or is too large.</exception>
    public static string ReadText(string path)
    {
        byte[] content = TryRead(path, TextBytesMax)
            ?? throw new IOException($"it is larger than {TextBytesMax >> 20} MiB; expected a small text file");
        using StreamReader text = new(new MemoryStream(content));
        return text.ReadToEnd();
    }
}
