document.body.append("Troupe");
