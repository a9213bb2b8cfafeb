from django.db import models


class Order(models.Model):
    customer = models.TextField()
    cents = models.IntegerField()
    invoice_job = models.TextField()
